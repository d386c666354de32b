"""Watches a failover with redis-py, and checks that no acknowledged write is lost.

    cachectl sim live scenario.yaml --wait-ready -- python3 check_failover.py
"""

import os
import pathlib
import sys
import time

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

KEYS = [f"order:{number}" for number in range(60)]
DEADLINE = time.monotonic() + 50


def connect():
    seeds = [seed.rsplit(":", 1) for seed in os.environ["CACHECTL_SEEDS"].split(",")]
    return RedisCluster(
        startup_nodes=[ClusterNode(host, int(port)) for host, port in seeds],
        username="shop",
        password=os.environ["CACHECTL_TENANT_SHOP_SECRET"],
        decode_responses=True,
        socket_timeout=1,
    )


def retrying(action):
    """Calls action(client) until it succeeds, with a new slot map after each error."""
    global client
    while time.monotonic() < DEADLINE:
        try:
            client = client or connect()
            return action(client)
        except (RedisError, RedisClusterException) as error:
            print(f"error: {type(error).__name__}: {error}", flush=True)
            client = None
            time.sleep(0.2)
    sys.exit("the cluster did not recover")


def owner(client, key):
    return client.get_node_from_key(key).name


client = None
for key in KEYS:
    retrying(lambda client: client.set(key, "paid"))

# The scenario kills n1, which is the first seed.
victim = os.environ["CACHECTL_SEEDS"].split(",")[0]
while not (at_risk := retrying(lambda client: [k for k in KEYS if owner(client, k) == victim])):
    client = None
    time.sleep(0.2)
pathlib.Path(os.environ["CACHECTL_READY_FILE"]).touch()

for key in at_risk:
    while retrying(lambda client: (client.get(key), owner(client, key)))[1] == victim:
        time.sleep(0.02)

lost = [key for key in KEYS if retrying(lambda client: client.get(key)) != "paid"]
print(f"failover: {len(at_risk)} keys moved from {victim}, {len(lost)} lost")
sys.exit(1 if lost else 0)

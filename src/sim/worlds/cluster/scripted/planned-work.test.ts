/** Random sequences of planned work under load. `test/processes/proxy` runs each on real processes. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { EFFORT, sampled } from '../../../../../test/harness/effort.ts';
import { PlannedLoad, QUEUE } from '../../../../../test/harness/planned-load.ts';
import { PLANNED_WORK, type PlannedWork } from '../../../../../test/harness/planned-work.ts';
import { NODES } from '../../../../../test/harness/simulated/cluster.ts';
import { WarmWorld } from '../../../../../test/harness/simulated/warm-restart.ts';
import { nodeOptions } from '../../../../../test/harness/simulated/world.ts';
import { Stream, type Draws } from '../../../kernel/keyed-random.ts';

const PROXIES = ['x2', 'x3'];
const TLS_PORT = 7443;
const PAUSE_MS = 300;

class Run extends WarmWorld {
  readonly load: PlannedLoad;
  readonly #draws: Draws;
  /** The key by which the queue is placed. */
  readonly #home: string;

  constructor(seed: number) {
    // The latency lets requests be in flight at most instants.
    const network = { latency: { shape: 'uniform', minUs: 200, spreadUs: 4000 } } as const;
    super({ seed, network, isSecure: true, memoryBytes: 64 * 1024 ** 2 });
    const { cluster } = this;
    this.#draws = new Stream(seed, 'planned work').sequence(0);
    const oneShard = seed % 2 === 0;
    this.#home = oneShard ? 'app/default' : QUEUE;
    const ack = seed % 4 < 2 ? 'replica' : 'primary';
    const created = this.#call('tenant.create', {
      name: 'app',
      oneShard,
      ack,
      policy: 'noeviction',
    });
    const { secret: password } = z.object({ secret: z.string() }).parse(created);
    const { meta, token } = cluster.nodes.get('x1')?.cluster?.options ?? assert.fail();
    const proxies = PROXIES.map((host) => ({ host, port: TLS_PORT }));
    for (const tlsListen of proxies) {
      const options = { ...nodeOptions(tlsListen.host, { meta, token }), tlsListen };
      cluster.add(tlsListen.host, (runtime) => {
        cluster.runNode(tlsListen.host, runtime, options, { isProxy: true });
      });
    }
    cluster.run(1000);
    const options = { proxies, login: { username: 'app', password } };
    this.load = cluster.spawn('load', (runtime) => new PlannedLoad(runtime, options));
  }

  /** Does the work under load, and waits until all that was acknowledged has arrived. */
  survive(work: PlannedWork): void {
    const { cluster, load } = this;
    load.isOn = true;
    load.disconnects = 0;
    this.#burst();
    this.#do(work);
    cluster.run(300);
    load.isOn = false;
    this.#untilHealthy();
    // The workers pause between jobs, so the time for a backlog depends on its size.
    for (let idle = 0; idle < 50 && load.outstanding.length > 0;) {
      const { jobs } = load;
      cluster.run(100);
      idle = load.jobs > jobs ? 0 : idle + 1;
    }
    assert.deepEqual([...load.faults, ...load.outstanding], [], `after ${work}`);
    const mayDisconnect =
      work === 'proxy stop' || (work === 'cluster stop' && this.#home === QUEUE);
    if (!mayDisconnect) assert.equal(load.disconnects, 0, `disconnects at ${work}`);
  }

  /** Keeps every client busy around the next step. That is too expensive for the whole run. */
  #burst(): void {
    const { cluster, load } = this;
    load.pauseMs = 1;
    cluster.run(this.#draws.between(PAUSE_MS, PAUSE_MS + 30));
    cluster.simulation.schedule(100_000, 'calm', () => (load.pauseMs = PAUSE_MS));
  }

  #do(work: PlannedWork): void {
    const { cluster } = this;
    const node = cluster.nodeOf(this.#home);
    const { id: shard } = cluster.shardOf(this.#home);
    switch (work) {
      case 'proxy stop':
        for (const name of PROXIES) this.#restartProxy(name);
        return;
      case 'node stop':
        this.#restart(node);
        return;
      case 'drain':
        this.#call('node.drain', { node });
        cluster.until(() => cluster.nodeOf(this.#home) !== node);
        this.#call('node.undrain', { node });
        return;
      case 'switchover':
        this.#call('shard.failover', { shard });
        return;
      case 'split':
        this.#call('shard.split', { shard });
        return;
      case 'rolling restart':
        for (const name of NODES) this.#restart(name);
        return;
      case 'cluster stop':
        this.#call('cluster.stop', { waitMs: 60_000 });
        cluster.until(() => NODES.every((name) => this.isDown(name)));
        cluster.run(this.#draws.pick([100, 6000]));
        for (const name of NODES) this.start(name);
        this.#untilHealthy();
    }
  }

  #restart(name: string): void {
    this.stop(name);
    this.start(name);
    this.#untilHealthy();
  }

  #restartProxy(name: string): void {
    const { cluster } = this;
    const [process, proxy] = [cluster.process(name), cluster.nodes.get(name) ?? assert.fail()];
    let hasStopped = false;
    cluster.simulation.step(process, 'signal', () => proxy.stop(() => (hasStopped = true)));
    cluster.until(() => hasStopped);
    assert.equal(proxy.proxyHook?.undelivered, 0);
    process.kill();
    process.start();
    cluster.run(300);
  }

  #call(operation: string, input: object): unknown {
    const outcome = this.cluster.call(operation, input);
    return outcome?.ok === true ? outcome.body : assert.fail(JSON.stringify(outcome));
  }

  #untilHealthy(): void {
    const healthy = z.object({ health: z.literal('healthy') });
    for (let tick = 0; !healthy.safeParse(this.#call('cluster.status', {})).success; tick++) {
      assert(tick < 300, JSON.stringify(this.#call('cluster.status', {})));
      this.cluster.run(200);
    }
  }
}

/** They cover one shard and several, with and without synchronous replication. */
const SEEDS = Array.from({ length: 4 * EFFORT }, (_, seed) => seed);

test.each(sampled(SEEDS, 4))(
  'planned work costs no job, write or invalidation: seed %i',
  (seed) => {
    const run = new Run(seed);
    const draws = new Stream(seed, 'order').sequence(0);
    for (const left = [...PLANNED_WORK]; left.length > 0;) {
      run.survive(left.splice(draws.below(left.length), 1)[0]);
    }
    expect(run.load.faults).toEqual([]);
  },
);

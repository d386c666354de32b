/** What a node has counted since its last report reaches the leader once, also if the node stops. */
import { expect, test, vi } from 'vitest';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const KEY = '{a}';
const CUT_SCRIPT = "redis.call('SET', KEYS[1], 1) redis.call('INCR', KEYS[1])";
/** The leader adds repeats to its records after this long. */
const AGGREGATED_MS = 62_000;

function world() {
  const cluster = new ScriptedCluster({ memoryBytes: 2 * 1024 ** 2 });
  const rules = { 'denied-commands': { mode: 'enforce', value: 'incr' } };
  expect(cluster.call('guardrail.set', { tenant: 'default', rules })?.ok).toBe(true);
  cluster.run(1000);
  const name = cluster.nodeOf(KEY);
  const node = cluster.nodes.get(name) ?? expect.unreachable();
  const client = cluster.connect(name);
  let rounds = 0;

  /** Causes evictions, a violation of a guardrail, and a script that is applied in part. */
  function lose(): void {
    const values = Array.from({ length: 100 }, (_, at) => [`${KEY}${rounds}.${at}`, 20_000]);
    client.send(...values.map(([key, bytes]) => ['SET', `${key}`, 'x'.repeat(Number(bytes))]));
    client.send(['EVAL', CUT_SCRIPT, '1', KEY]);
    rounds++;
    cluster.until(() => client.replies.length === rounds * 101);
  }

  const process = cluster.process(name);
  let hasStopped = false;
  const stop = (): void => node.stop(() => (hasStopped = true));

  function compare(): void {
    cluster.until(() => hasStopped);
    const { evicted } = node.stats;
    process.kill();
    cluster.run(AGGREGATED_MS);
    const { state } = cluster.leadingPeer;
    const total = (records: Iterable<{ count: number }>): number =>
      [...records].reduce((sum, { count }) => sum + count, 0);
    const events = cluster.call('event.list', { operation: 'transaction.interrupted' });
    expect(evicted).toBeGreaterThan(0);
    expect({
      evicted: total(state.losses.values()),
      violations: total(state.guardrailHits.values()),
      cut: JSON.stringify(events).match(/applied in part on \w+:/g)?.length,
    }).toEqual({ evicted, violations: rounds, cut: rounds });
  }

  return { cluster, node, process, lose, stop, compare };
}

test('a stopping node reports what it has counted since its last report', () => {
  const { cluster, process, lose, stop, compare } = world();
  lose();
  cluster.until(() => cluster.leadingPeer.state.losses.size > 0);
  lose();
  cluster.simulation.step(process, 'signal', stop);
  compare();
});

test.each(['reportLosses', 'reportInterruptions', 'reportGuardrailHits'] as const)(
  'it does not repeat the counts of %s that are on their way',
  (method) => {
    const { node, lose, stop, compare } = world();
    const { link, stopping } = node.cluster ?? expect.unreachable();
    const reports = link?.reports ?? expect.unreachable();
    const send = reports[method].bind(reports);
    vi.spyOn(reports, method).mockImplementationOnce((counts: unknown, taken: () => void) => {
      Reflect.apply(send, undefined, [counts, taken]);
      // It then ends without a handover.
      stopping.isOrdered = true;
      node.runtime.timers.defer(stop);
    });
    lose();
    compare();
  },
);

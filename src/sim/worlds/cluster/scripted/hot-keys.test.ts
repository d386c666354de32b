/** A proxy's cache of hot keys, beside writes that wait for longer than they block it. */
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const PAUSE_MS = 1600;
const READS = Array.from({ length: 40 }, () => ['GET', 'key']);

test.each<[string, (value: string) => string[][]]>([
  ['SET', (value) => [['SET', 'key', value]]],
  ['MSET', (value) => [['MSET', 'key', value, 'other', value]]],
  ['a script', (value) => [['EVAL', "redis.call('SET', KEYS[1], ARGV[1])", '1', 'key', value]]],
  ['a transaction', (value) => [['MULTI'], ['SET', 'key', value], ['EXEC']]],
  ['FLUSHDB', () => [['FLUSHDB']]],
])('a client reads its own delayed write: %s', (name, requestsOf) => {
  const cluster = new ScriptedCluster({ nodes: ['n1'], shards: 1 });
  const [reader, writer, operator] = ['x1', 'x1', 'n1'].map((host) => cluster.connect(host));
  const counts = (): number => cluster.nodes.get('x1')?.proxyHook?.counts.nearReads ?? 0;
  const read = (ms: number): void => {
    for (let left = ms; left > 0; left -= 20) {
      reader.send(...READS);
      cluster.run(20);
    }
  };
  writer.ask(['SET', 'key', 'first']);
  read(5000);
  for (let round = 0; round < 5; round++) {
    writer.ask(['SET', 'key', 'old']);
    read(1200);
    const requests = requestsOf(`${name} ${round}`);
    operator.ask(['CLIENT', 'PAUSE', `${PAUSE_MS}`, 'WRITE']);
    writer.replies.length = 0;
    writer.send(...requests);
    read(100);
    writer.send(['GET', 'key']);
    read(1100);
    // The other reader waits behind the write. This one makes the proxy fill its cache.
    cluster.connect('x1', ['GET', 'key']);
    read(PAUSE_MS - 1000);
    const [reply] = writer.replies.slice(requests.length);
    operator.replies.length = 0;
    operator.ask(['GET', 'key']);
    expect(operator.replies).toEqual([reply]);
    expect(reply).not.toBe('old');
  }
  expect(counts()).toBeGreaterThan(0);
});

/** Function libraries while the meta peer is down or slow, and after a restore. */
import { expect, test } from 'vitest';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const NOT_FOUND = 'ERR Function not found';

const loading = (name: string, result: number): string[] => [
  ...['FUNCTION', 'LOAD', 'REPLACE'],
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`,
];

class Run extends ScriptedCluster {
  ask(host: string, request: readonly string[]): string {
    const client = this.connect(host);
    client.send(request);
    this.until(() => client.replies.length > 0);
    return client.replies[0];
  }

  /** The distinct results of a function on all nodes and the proxy. */
  results(name: string, hosts = [...NODES, 'x1']): string[] {
    return [...new Set(hosts.map((host) => this.ask(host, ['FCALL', name, '0'])))];
  }
}

test('without a meta leader functions run, and a node that joins later gets them', () => {
  const run = new Run({ metaPeers: ['m1'] });
  run.ask('x1', loading('f', 1));
  run.process('m1').kill();
  expect(run.ask('x1', loading('f', 2))).toMatch(/^ERR the meta leader did not confirm/);
  // Applications reload their unchanged libraries at startup.
  expect(run.ask('x1', loading('f', 1))).toBe('f');
  expect(run.results('f')).toEqual(['1']);
  run.process('m1').start();
  run.addNode('n4');
  run.run(4000);
  expect(run.results('f', [...NODES, 'n4', 'x1'])).toEqual(['1']);
});

test('running nodes revert to the libraries of a restored snapshot', () => {
  const run = new Run({ metaPeers: ['m1'] });
  run.ask('x1', loading('f', 1));
  const snapshot = run.snapshot();
  run.ask('x1', loading('f', 2));
  run.ask('x1', loading('g', 2));
  run.restore(snapshot);
  run.run(10_000);
  expect([run.results('f'), run.results('g')]).toEqual([['1'], [NOT_FOUND]]);
  expect(run.ask('n1', loading('g', 3))).toBe('g');
  expect(run.results('g')).toEqual(['3']);
});

test("a tenant that keeps reloading libraries uses under half of a slow store's time", () => {
  const syncMs = 100;
  let syncs = 0;
  let isSlow = false;
  const run = new Run({
    metaPeers: ['m1'],
    decideDisk: (_process, { kind }) => {
      const isSlowSync = isSlow && kind === 'sync';
      syncs += Number(isSlowSync);
      return { delayUs: isSlowSync ? syncMs * 1000 : 100 };
    },
  });
  isSlow = true;
  const client = run.connect('x1');
  client.send(...Array.from({ length: 12 }, (_, at) => loading('f', at)));
  const tookMs = run.until(() => client.replies.length === 12);
  expect(new Set(client.replies)).toEqual(new Set(['f']));
  expect(syncs * syncMs).toBeLessThan(tookMs / 2);
});

test('a change writes little metadata however many libraries there are, and all members agree', () => {
  const run = new Run({ metaPeers: ['m1'] });
  const large = loading('large', 0);
  run.ask('x1', [...large.slice(0, -1), `${large.at(-1)}--`.padEnd(200_000)]);
  const padded = (name: string, result: number): string[] => {
    const request = loading(name, result);
    return [...request.slice(0, -1), `${request.at(-1)}--`.padEnd(1000)];
  };
  const client = run.connect('n1');
  const changes = [
    ...Array.from({ length: 10 }, (_, at) => padded(`f${at}`, at)),
    ...[['FUNCTION', 'DELETE', 'f0'], ['FUNCTION', 'DELETE', 'f9'], padded('f1', 11)],
    ...[['FUNCTION', 'DELETE', 'f2'], padded('f2', 12)],
  ];
  client.send(...changes);
  // Each write of all libraries is followed by a pause of over 100 ms.
  expect(run.until(() => client.replies.length === changes.length)).toBeLessThan(700);
  run.process('m1').kill();
  run.process('m1').start();
  run.addNode('n4');
  run.run(4000);
  expect(run.ask('n2', padded('f3', 13))).toBe('f3');
  const results = ['large', 'f0', 'f1', 'f2', 'f3', 'f8', 'f9'].flatMap((name) =>
    run.results(name, ['n1', 'n4', 'x1']),
  );
  expect(results).toEqual(['0', NOT_FOUND, '11', '12', '13', '8', NOT_FOUND]);
  expect(run.ask('x1', ['FUNCTION', 'FLUSH'])).toBe('OK');
  expect(run.results('f3')).toEqual([NOT_FOUND]);
});

test.each([1500, 2500, 4000, 7000])(
  'a proxy that has stalled for %i ms has a library once it confirms it',
  (ms) => {
    const run = new Run({ metaPeers: ['m1'] });
    const client = run.connect('x1');
    run.run(100);
    run.process('x1').pause();
    client.send(loading('f', 1), ['FUNCTION', 'DELETE', 'f']);
    run.run(ms);
    run.process('x1').resume();
    run.until(() => client.replies.length === 2);
    expect(client.replies).toEqual(['f', 'OK']);
  },
);

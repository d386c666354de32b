/** The Sentinel port, and reads from replicas through a proxy. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { EXAMPLES } from '../../../../../test/conformance/examples.ts';
import { EFFORT, runs } from '../../../../../test/harness/effort.ts';
import { CLOSED, SimClient, type Request } from '../../../../../test/harness/simulated/client.ts';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { nodeOptions } from '../../../../../test/harness/simulated/world.ts';
import type { ClusterOptions } from '../../../../node/index.ts';

const PROXIES = ['x2', 'x3', 'x4'];
const [DATA, SENTINEL, READER] = [7400, 7601, 7602];
const ADDRESS = ['SENTINEL', 'get-master-addr-by-name', 'mymaster'];
const PASSWORD_NEEDED = { sentinel: { names: undefined, needsLogin: true } };

class Cluster extends ScriptedCluster {
  #opened = 0;

  constructor(proxies = PROXIES, options: Partial<ClusterOptions> = {}) {
    super({ metaPeers: ['m1'] });
    for (const name of proxies) this.addProxy(name, options);
  }

  addProxy(name: string, cluster: Partial<ClusterOptions> = {}): void {
    const { meta, token } = this.nodes.get('x1')?.cluster?.options ?? assert.fail();
    const proxyPorts = { sentinel: { plain: SENTINEL }, reader: { plain: READER } };
    const options = nodeOptions(name, { meta, token, proxyPorts, ...cluster });
    this.add(name, (runtime) => void this.runNode(name, runtime, options, { isProxy: true }));
    this.run(600);
  }

  open(host: string, port: number, ...requests: readonly Request[]): SimClient {
    const client = new SimClient(this, `s${++this.#opened}`, { host, port });
    client.send(...requests);
    this.run(100);
    return client;
  }

  secretOf(operation: string, input: object): string {
    const outcome = this.call(operation, input);
    assert(outcome?.ok === true, JSON.stringify(outcome));
    this.run(500);
    return z.object({ secret: z.string() }).parse(outcome.body).secret;
  }

  /** The nodes that execute a `GET` while the client reads the key. */
  serversOf(client: SimClient, key: string): string[] {
    const counts = (): number[] =>
      NODES.map((name) => this.nodes.get(name)?.table.find(Buffer.from('get'), 0, 3)?.calls ?? 0);
    const before = counts();
    client.replies.length = 0;
    client.send(['GET', key]);
    this.until(() => client.replies.length > 0);
    return NODES.filter((_, at) => counts()[at] > before[at]);
  }
}

describe('the Sentinel port', () => {
  test('gives all clients one running primary, and announces each change @all', () => {
    const step = fc.record({ name: fc.constantFrom(...PROXIES.slice(0, 2)), isKill: fc.boolean() });
    const property = fc.property(fc.array(step, { minLength: 1, maxLength: 5 }), (steps) => {
      const cluster = new Cluster();
      const watcher = cluster.open('x4', SENTINEL, ['PSUBSCRIBE', '*']);
      let primary = 'x2';
      for (const { name, isKill } of steps) {
        const process = cluster.process(name);
        const isReturn = process.status === 'down';
        const proxy = cluster.nodes.get(name);
        if (isReturn) process.start();
        else if (isKill) process.kill();
        else
          cluster.simulation.step(process, 'signal', () =>
            proxy?.stop(() => process.schedule(0, 'exit', () => process.kill())),
          );
        cluster.run(3000);
        const events = watcher.replies.splice(0).join('\n');
        const switches = [...events.matchAll(/\+switch-master,mymaster (\w+) \d+ (\w+)/g)];
        assert.deepEqual(
          switches.map(([, from]) => from),
          !isReturn && name === primary ? [primary] : [],
        );
        primary = switches.at(0)?.[2] ?? primary;
        expect(events).toContain(
          `${isReturn ? '-sdown' : '+sdown'},slave ${name}:${READER} ${name} ${READER} @ mymaster ${primary} ${DATA}`,
        );
        const running = PROXIES.filter((it) => cluster.process(it).status !== 'down');
        expect(running).toContain(primary);
        for (const sentinel of running) {
          const { replies } = cluster.open(sentinel, SENTINEL, ADDRESS, [
            'SENTINEL',
            'replicas',
            'mymaster',
          ]);
          assert.equal(replies[0], `${primary},${DATA}`);
          assert.deepEqual(replies[1].match(/\w+(?=:7602)/g)?.toSorted(), running);
          assert.deepEqual(cluster.open(sentinel, READER, ['ROLE']).replies, [
            `slave,${primary},${DATA},connected,0`,
          ]);
        }
      }
    });
    fc.assert(property, { numRuns: runs(5) * EFFORT });
  });

  test('answers the handshakes of the major clients without a login', () => {
    const cluster = new Cluster(['x2']);
    const secret = cluster.secretOf('tenant.rotate-secret', { name: 'default' });
    const events = Array.from({ length: 13 }, (_, at) => `event-${at}`).join(' ');
    const handshakes = {
      Lettuce: [
        'HELLO 3',
        'CLIENT SETINFO lib-name Lettuce',
        'PSUBSCRIBE *',
        `SUBSCRIBE ${events}`,
      ],
      'Lettuce with RESP2': ['PING', 'SENTINEL MASTER mymaster', 'SENTINEL SLAVES mymaster'],
      Jedis: [
        'CLIENT SETINFO LIB-NAME jedis',
        ADDRESS.join(' '),
        'SUBSCRIBE +switch-master',
        'PING',
      ],
      'StackExchange.Redis': [
        `AUTH ${secret}`,
        'CLIENT SETNAME a',
        'CLIENT ID',
        'SENTINEL MASTERS',
        'INFO replication',
        'ROLE',
        'SUBSCRIBE __Booksleeve_MasterChanged',
      ],
      'go-redis': [
        'HELLO 3',
        'SENTINEL sentinels mymaster',
        'SUBSCRIBE +switch-master +replica-reconf-done',
      ],
      rueidis: [
        `HELLO 3 AUTH default ${secret}`,
        'CLIENT TRACKING ON OPTIN',
        'UNSUBSCRIBE +sentinel +slave',
        'SENTINEL REPLICAS mymaster',
      ],
      Predis: ['SENTINEL slaves mymaster', 'SENTINEL sentinels mymaster'],
    };
    for (const [name, lines] of Object.entries(handshakes)) {
      const client = cluster.open('x2', SENTINEL, ...lines.map((line) => line.split(' ')));
      expect(client.replies.length, name).toBeGreaterThanOrEqual(lines.length);
      expect(client.take(), name).not.toMatch(/^-[A-Z]|closed/m);
    }
    const { replies } = cluster.open(
      'x2',
      SENTINEL,
      ['INFO', 'server'],
      [...ADDRESS.slice(0, 2), 'other'],
    );
    expect(replies).toEqual([expect.stringContaining('redis_mode:sentinel'), 'other']);
  });

  test('reaches no key or channel, and with sentinel-auth answers only after a login', () => {
    const cluster = new Cluster(['x2'], PASSWORD_NEEDED);
    const secret = cluster.secretOf('tenant.create', { name: 'app' });
    cluster.secretOf('tenant.rotate-secret', { name: 'default' });
    const logins = [
      ADDRESS,
      ['HELLO', '3'],
      ['AUTH', 'app', 'wrong'],
      ['AUTH', secret],
      ['PING'],
      ['AUTH', 'app', secret],
      ADDRESS,
    ];
    const client = cluster.open('x2', SENTINEL, ...logins);
    cluster.until(() => client.replies.length === logins.length);
    expect(client.replies.splice(0).map((reply) => reply.split(' ')[0])).toEqual([
      ...['NOAUTH', 'NOAUTH', 'WRONGPASS', 'WRONGPASS', 'NOAUTH', 'OK', `x2,${DATA}`],
    ]);
    const withKeys = EXAMPLES.filter(({ command }) => command.hasKeys || command.isWrite);
    client.ask(...withKeys.map(({ words }) => words));
    expect(
      client.replies.splice(0).filter((it) => it.startsWith('ERR unknown command')),
    ).toHaveLength(withKeys.length);
    client.ask(['PSUBSCRIBE', '*']);
    cluster.open('x2', DATA, ['AUTH', 'app', secret], ['PUBLISH', '+switch-master', 'private']);
    expect(client.replies).toEqual(['psubscribe,*,1']);
    client.sendRaw('*1\r\n$x\r\n');
    cluster.until(() => client.replies.includes(CLOSED));
  });
});

describe('reads from replicas', () => {
  test('the reader port refuses every write, and READONLY only moves the reads', () => {
    const cluster = new Cluster(['x2']);
    const [primary, replica] = [cluster.nodeOf('a'), cluster.nodeOf('a', 'replica')];
    const client = cluster.open('x2', DATA, ['READONLY'], ['MSET', 'a', '1', 'b', '2', 'c', '3']);
    const reader = cluster.open('x2', READER, ['MGET', 'a', 'b', 'c'], ['INFO', 'replication']);
    expect(reader.replies).toEqual(['1,2,3', expect.stringContaining('role:slave')]);
    expect([client, reader].map((it) => cluster.serversOf(it, 'a'))).toEqual([
      [replica],
      [replica],
    ]);
    client.ask(['READWRITE']);
    expect(cluster.serversOf(client, 'a')).toEqual([primary]);
    const writes = EXAMPLES.filter(({ command }) => command.isWrite).map(({ words }) => words);
    reader.replies.length = 0;
    reader.ask(...writes, ['MULTI'], ['SET', 'a', '2'], ['EXEC']);
    const [, queued, executed] = reader.replies.splice(-3);
    expect(new Set([...reader.replies, queued].map((it) => it.split(' ')[0]))).toEqual(
      new Set(['READONLY']),
    );
    expect(executed).toMatch(/^EXECABORT/);
  });

  test("a replica in the proxy's zone is preferred @all", () => {
    const cluster = new Cluster([]);
    cluster.secretOf('tenant.create', { name: 'app', replicas: 2 });
    cluster.until(() => cluster.shardOf('a').replicas.length === 2);
    for (const [at, zone] of NODES.filter((it) => it !== cluster.nodeOf('a')).entries()) {
      for (const name of [`x${at + 2}`, `x${at + 4}`]) {
        cluster.addProxy(name, { zone });
        expect(cluster.serversOf(cluster.open(name, READER), 'a')).toEqual([zone]);
      }
    }
  });

  test("the primary takes over at the tenant's limit on lag, and if the replica fails", () => {
    const cluster = new Cluster(['x2']);
    const secret = cluster.secretOf('tenant.create', { name: 'app', maxUnreplicated: { ms: 400 } });
    const [primary, replica] = [cluster.nodeOf('a'), cluster.nodeOf('a', 'replica')];
    const strict = cluster.open('x2', READER, ['AUTH', 'app', secret]);
    const lenient = cluster.open('x2', READER);
    const servers = (): string[] => [strict, lenient].flatMap((it) => cluster.serversOf(it, 'a'));
    expect(servers()).toEqual([replica, replica]);
    const heal = cluster.cutOff(replica, [primary]);
    cluster.run(600);
    expect(servers()).toEqual([primary, replica]);
    heal();
    cluster.run(3000);
    expect(servers()).toEqual([replica, replica]);
    cluster.process(replica).kill();
    expect(servers()).toEqual([primary, primary]);
  });

  test('a key that is read from a replica is invalidated @all', () => {
    const cluster = new Cluster(['x2']);
    const reader = cluster.open('x2', READER, ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON']);
    expect(cluster.serversOf(reader, 'a')).toEqual([cluster.nodeOf('a', 'replica')]);
    cluster.open('x2', DATA, ['SET', 'a', '1']);
    expect(reader.replies).toContain('invalidate,a');
  });
});

/** A user can read and change only what its ACL rules allow, across the whole command table. */
import assert from 'node:assert';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { digestOf, parseRules, rulesText, type User } from '../../../src/model/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../../../src/node/cluster/test-support.ts';
import { categoriesOf } from '../../../src/node/exec/command-description.ts';
import type { Command } from '../../../src/node/exec/command.ts';
import { EFFORT } from '../../harness/effort.ts';
import { startProxiedCluster, type ProxiedCluster } from '../../harness/proxied-cluster.ts';
import { until } from '../../harness/until.ts';
import { WireClient } from '../../harness/wire-client.ts';

/** One node behind a proxy. */
let proxied: ProxiedCluster;
/** Connected directly to the node. */
let admin: WireClient;

function userOf(name: string, rules: string, tenant = 'default'): User {
  const { digests, isOn = true, ...parsed } = parseRules(`>${name} ${rules}`);
  const secrets = digests.map((digest) => ({ hash: `sha256$${digest}` }));
  return { tenant, name, rules: rulesText(parsed), isOn, secrets, createdAtMs: 1 };
}

async function push(...users: readonly User[]): Promise<void> {
  const { cluster, node: proxy } = proxied;
  cluster.leader.push('access', { users: [...users], formerSecrets: [] });
  const text = JSON.stringify(users);
  await until('all processes have the users', () => {
    const known = [...cluster.nodes, proxy].map((node) => node.cluster?.users.of('default') ?? []);
    return known.every((all) => JSON.stringify(all.map(({ record }) => record)) === text);
  });
}

const nodePort = (): number => proxied.cluster.nodes[0].address.port;

async function loggedIn(name: string, port = nodePort()): Promise<WireClient> {
  const client = await WireClient.to(port);
  expect(String(await client.ask('HELLO', '3', 'AUTH', name, name))).toContain('proto');
  return client;
}

beforeAll(async () => {
  proxied = await startProxiedCluster(1, { keyspaceEvents: 'KEA' });
  admin = await WireClient.to(nodePort());
});

afterAll(async () => {
  await admin[Symbol.asyncDispose]();
  await proxied[Symbol.asyncDispose]();
});

/** Never part of a request, so its appearance in a reply is a leak. */
const HIDDEN = 'hidden';
const VALUE = 'classified';
/** All keys are in one slot, so that a request may have several. */
const FOREIGN = ['no:{t}1', 'no:{t}2', `no:{t}${HIDDEN}`];
const [HASH, SET, LIST, SORTED] = ['no:{t}hash', 'no:{t}set', 'no:{t}list', 'no:{t}sorted'];
const OWN = ['ok:{t}1', 'ok:{t}2', 'ok:{t}3'];

async function fillForeign(): Promise<void> {
  await admin.exchange([
    ...FOREIGN.map((key) => ['SET', key, `${VALUE} of ${key}`]),
    ['HSET', HASH, OWN[0], VALUE],
    ['SADD', SET, OWN[0], VALUE],
    ['RPUSH', LIST, OWN[0], VALUE],
    ['ZADD', SORTED, '1', OWN[0], '2', VALUE],
  ]);
}

/** The full state of the keys that the user may not access. */
async function foreignState(): Promise<string> {
  const questions = [
    ...FOREIGN.map((key) => ['GET', key]),
    ...[...FOREIGN, HASH, SET, LIST, SORTED].map((key) => ['PEXPIRETIME', key]),
    ['LRANGE', LIST, '0', '-1'],
    ['ZRANGE', SORTED, '0', '-1', 'WITHSCORES'],
    ['HGETALL', HASH],
    ['SCARD', SET],
    ['SMISMEMBER', SET, OWN[0], VALUE],
  ];
  return Buffer.concat(await admin.exchange(questions)).toString('latin1');
}

/** These suppress replies, stall all clients, or block. */
const LEFT_OUT =
  /^(client\|(reply|pause|unpause)|debug|shutdown|quit|reset|hello|auth|wait|multi|exec|discard)/;

/** A syntactically valid blocking request with a very short timeout. */
function waitingRequest({ fullName, spec }: Command): fc.Arbitrary<string[]> {
  const words = spec.syntax
    .replaceAll(/ ?\[[^[\]]*\]/g, '')
    .replaceAll(/<(\w+) \|[^>]*>/g, '$1')
    .split(' ');
  const key = fc.constantFrom(FOREIGN[0], FOREIGN[1], LIST, SORTED, ...OWN);
  const known: Readonly<Record<string, string>> = { timeout: '0.001', numkeys: '1' };
  const rest = words.map((word) => {
    const fixed = /^[A-Z]+$/.test(word) ? word : known[word];
    return fixed === undefined ? key : fc.constant(fixed);
  });
  return fc.tuple(...rest).map((given) => [...fullName.split('|'), ...given]);
}

it.each(['a node', 'a proxy'])(
  'no command on %s reads or changes what the rules forbid',
  async (place) => {
    await push(userOf('bob', '+@all ~ok:* &ok:*'));
    const [node] = proxied.cluster.nodes;
    const port = place === 'a proxy' ? proxied.port : nodePort();
    const table = node.table.all().filter(({ fullName }) => !LEFT_OUT.test(fullName));
    const mayWait = ({ spec }: Command): boolean => categoriesOf(spec).includes('@blocking');
    const commands = table.filter((command) => !mayWait(command));
    const waiting = fc.oneof(...table.filter(mayWait).map(waitingRequest));
    const options = [
      ...new Set(commands.flatMap(({ spec }) => spec.syntax.match(/\b[A-Z]{2,}\b/g) ?? [])),
    ];
    const argument = fc.oneof(
      { weight: 4, arbitrary: fc.constantFrom(FOREIGN[0], FOREIGN[1], HASH, SET, LIST) },
      { weight: 3, arbitrary: fc.constantFrom(...OWN) },
      { weight: 3, arbitrary: fc.constantFrom('0', '1', '2', '100') },
      { weight: 1, arbitrary: fc.constantFrom('*', 'no:*', 'x') },
      { weight: 2, arbitrary: fc.constantFrom(...options) },
    );
    const request = fc
      .tuple(fc.constantFrom(...commands), fc.array(argument, { maxLength: 6 }))
      .map(([{ fullName, arity }, given]) => {
        const names = fullName.split('|');
        const least = Math.abs(arity) - names.length;
        const rest = arity > 0 ? given.slice(0, least) : given;
        while (rest.length < least) rest.push(FOREIGN[0]);
        return [...names, ...rest];
      });
    const fromScript = request.map((inner) => [
      ...['EVAL', 'return redis.call(unpack(ARGV))', '0'],
      ...inner,
    ]);
    const transaction = fc
      .array(request, { minLength: 1, maxLength: 3 })
      .map((all) => [['MULTI'], ...all, ['EXEC']]);
    const requests = fc.oneof(
      { weight: 8, arbitrary: request.map((one) => [one]) },
      { weight: 2, arbitrary: fromScript.map((one) => [one]) },
      { weight: 1, arbitrary: transaction },
      { weight: 1, arbitrary: waiting.map((one) => [one]) },
      { weight: 1, arbitrary: waiting.map((one) => [['MULTI'], one, ['EXEC']]) },
    );
    await fillForeign();
    const before = await foreignState();
    expect(before).toContain(VALUE);
    let client = await loggedIn('bob', port);
    const property = fc.asyncProperty(requests, async (all) => {
      const asked = all.map((one) => one.join(' ')).join('; ');
      const replies = [...(await client.askSeveral(all)), ...client.pushes.splice(0)];
      const reported = Buffer.concat(replies).toString('latin1');
      assert(!reported.includes(VALUE) && !reported.includes(HIDDEN), `${asked}: ${reported}`);
      assert.equal(await foreignState(), before, asked);
      if (client.isClosed) client = await loggedIn('bob', port);
    });
    await fc.assert(property, { numRuns: 1000 * EFFORT });
    await client[Symbol.asyncDispose]();
  },
);

describe('a user', () => {
  it('may run a command only if a single selector allows all of it', async () => {
    await push(userOf('amy', '+@read ~a:* %W~w:* (+incr ~n:*)', 'default'));
    await using amy = await loggedIn('amy');
    await admin.exchange([
      ['SET', 'a:1', 'one'],
      ['SET', 'w:1', 'x'],
      ['SET', 'n:1', '4'],
    ]);
    const ask = async (line: string) => String(await amy.ask(...line.split(' '))).trim();
    expect(await ask('GET a:1')).toBe('$3\r\none');
    expect(await ask('SET a:1 two')).toBe(
      "-NOPERM User amy has no permissions to run the 'set' command",
    );
    expect(await ask('GET w:1')).toBe('-NOPERM No permissions to access a key');
    expect(await ask('INCR n:1')).toBe(':5');
    expect(await ask('INCR a:1')).toBe('-NOPERM No permissions to access a key');
    expect(await ask('GET n:1')).toBe('-NOPERM No permissions to access a key');
  });

  it.each(['a node', 'a proxy'])('sees only its own keys on %s', async (place) => {
    await push(userOf('sue', '+@all ~ok:*'));
    await using sue = await loggedIn('sue', place === 'a proxy' ? proxied.port : nodePort());
    await fillForeign();
    await admin.ask('SET', OWN[0], 'x');
    const slot = String(await admin.ask('CLUSTER', 'KEYSLOT', OWN[0]))
      .slice(1)
      .trim();
    const replies = await sue.exchange([
      ['KEYS', '*'],
      ['SCAN', '0', 'COUNT', '10000'],
      ['CLUSTER', 'GETKEYSINSLOT', slot, '100'],
      ...Array.from({ length: 50 }, () => ['RANDOMKEY']),
    ]);
    const reported = Buffer.concat(replies).toString();
    expect(reported).toContain(OWN[0]);
    expect(reported).not.toContain('no:');
  });

  it('may not SORT STORE into a forbidden key, in any argument order', async () => {
    await push(userOf('ann', '+@all ~ok:*'));
    await using ann = await loggedIn('ann');
    const [own, other] = OWN;
    await admin.ask('DEL', own);
    await admin.ask('SADD', own, '1', '2');
    const denied = '-NOPERM No permissions to access a key\r\n';
    const sort = async (...options: readonly string[]) =>
      String(await ann.ask('SORT', own, ...options));
    expect(await sort('STORE', FOREIGN[0])).toBe(denied);
    expect(await sort('STORE', other, 'STORE', FOREIGN[0])).toBe(denied);
    expect(await sort('LIMIT', '0', '9', 'STORE', FOREIGN[0])).toBe(denied);
    expect(await sort('STORE', other)).toBe(':2\r\n');
  });

  it('gets new rules at once, and is disconnected when deleted', async () => {
    await push(userOf('eve', '+get +multi +exec ~*'));
    await using eve = await loggedIn('eve');
    expect(String(await eve.ask('MULTI'))).toBe('+OK\r\n');
    expect(String(await eve.ask('GET', 'a:1'))).toBe('+QUEUED\r\n');
    await push(userOf('eve', '+multi +exec ~*'));
    expect(String(await eve.ask('EXEC'))).toMatch(/^\*1\r\n-NOPERM ACLs rules changed between/);
    await push();
    await until('the connection is closed', () => eve.isClosed);
  });

  it.each(['a node', 'a proxy'])('is notified on %s only of its own keys', async (place) => {
    await push(userOf('dan', '+@all ~d:* &*'), userOf('xia', '+@all ~x:*'));
    const port = place === 'a proxy' ? proxied.port : nodePort();
    await using xia = await loggedIn('xia', port);
    await using dan = await loggedIn('dan', port);
    for (const client of [xia, dan]) await client.ask('CLIENT', 'TRACKING', 'ON', 'BCAST');
    await dan.askAll('PSUBSCRIBE', '__key*__:*');
    await admin.exchange([
      ['SET', 'x:1', 'v'],
      ['SET', 'd:1', 'v'],
      ['DEL', 'x:1'],
      ['DEL', 'd:1'],
    ]);
    const reported = (): string => Buffer.concat(dan.pushes).toString();
    await expect.poll(reported).toContain('d:1');
    // Keyspace events and invalidations arrive by separate paths.
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(reported()).not.toContain('x:1');
    expect(Buffer.concat(xia.pushes).toString()).toContain('x:1');
    expect(Buffer.concat(xia.pushes).toString()).not.toContain('d:1');
  });

  it('is reported by ACL commands in the format of Redis', async () => {
    await push(userOf('kim', '+@read -keys ~k:* &news:*'), userOf('off', 'off +@all ~*'));
    const ask = async (line: string) => String(await admin.ask(...line.split(' ')));
    expect(await ask('ACL LIST')).toMatch(
      /user kim on #[0-9a-f]{64} ~k:\* resetchannels &news:\* -@all \+@read -keys\r\n/,
    );
    expect(await ask('ACL DRYRUN kim GET k:1')).toBe('+OK\r\n');
    expect(await ask('ACL DRYRUN kim GET x')).toContain(
      "User kim has no permissions to access the 'x' key",
    );
    expect(await ask('ACL DRYRUN nobody GET x')).toBe("-ERR User 'nobody' not found\r\n");
    await using stranger = await WireClient.to(nodePort());
    expect(String(await stranger.ask('AUTH', 'off', 'off'))).toMatch(/^-WRONGPASS/);
    expect(String(await stranger.ask('AUTH', 'kim', 'wrong'))).toMatch(/^-WRONGPASS/);
    expect(String(await stranger.ask('AUTH', 'default:kim', 'kim'))).toBe('+OK\r\n');
    expect(String(await stranger.ask('ACL', 'WHOAMI'))).toMatch(/^-NOPERM/);
  });
});

it('a new cluster serves remote clients only once the default tenant has a secret', async () => {
  const { leader, nodes } = proxied.cluster;
  const known = new Set(nodes[0].sessions.keys());
  await using stranger = await WireClient.to(nodePort());
  await stranger.ask('PING');
  const session = [...nodes[0].sessions.values()].find(({ id }) => !known.has(id));
  assert(session !== undefined);
  // Pretend that the connection comes from another machine.
  Object.defineProperty(session.connection, 'remote', { value: { host: '10.0.0.9', port: 1 } });
  const says = async (pattern: RegExp) => {
    await expect.poll(async () => String(await stranger.ask('GET', 'x'))).toMatch(pattern);
  };
  leader.push('access', { users: [], formerSecrets: [], isGuarded: true });
  await says(/^-DENIED the tenant 'default' has no secret.*rotate-secret default/);
  expect(String(await stranger.ask('HELLO', '3'))).toMatch(/^-DENIED/);
  expect(String(await stranger.ask('AUTH', 'default', 'any'))).toMatch(/^-DENIED/);
  expect(String(await admin.ask('PING'))).toBe('+PONG\r\n');
  const tenant = tenantOf('default', 0, { secretHash: `sha256$${digestOf('sesame')}` });
  leader.push('tenants', tenantsPush(3, [tenant], [namespaceOf('default', 'default', 0)]));
  await says(/^-NOAUTH/);
  expect(String(await stranger.ask('AUTH', 'sesame'))).toBe('+OK\r\n');
});

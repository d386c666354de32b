/** The ACL rule parser, compared with a real Redis on generated rules. */
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  checkCommandRule,
  CONNECT_RULES,
  parseRules,
  RuleError,
  rulesText,
  type AccessRules,
} from '../../src/model/index.ts';
import { EFFORT } from '../harness/effort.ts';
import {
  redisServerIsMissing,
  startRedisServer,
  type RedisServer,
} from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';

const PASSWORD = 'ab(cd)ef';
/** Each rule is either valid in every supported Redis or invalid in all of them. */
const OF_SETS = [
  ...['~a', '%R~a', '%w~a', '%RW~b', '%WR~*', '%R~*', '%W~*', '~*', '~a(1)', '~(', 'AllKeys'],
  ...['resetkeys', '&a', '&b)', '&*', 'allchannels', 'RESETCHANNELS', '+get', '-GET', '+@Read'],
  ...['-@dangerous', '+@all', 'nocommands', '+config|get', '-config|set', '+select|1'],
];
const OF_USERS = ['ON', 'off', 'nopass', 'resetpass', 'Reset', 'clearselectors', `>${PASSWORD}`];
const MOSTLY_WRONG = [
  ...['-@dangerus', '-select|1', '+flushal', '+config|nope', '+get|', '+get|a|b', '%X~a', '%RR~a'],
  ...[`<${PASSWORD}`, '#abc', '!abc', `#${'a'.repeat(64)}`, `!${'a'.repeat(64)}`, 'wonder', ')'],
];

const selector = fc
  .array(fc.constantFrom(...OF_SETS, 'on'), { maxLength: 3 })
  .map((rules) => `(${rules.join(' ')})`);
const texts = fc
  .array(
    fc.oneof(
      { arbitrary: fc.constantFrom(...OF_SETS, ...OF_USERS), weight: 10 },
      { arbitrary: selector, weight: 2 },
      { arbitrary: fc.constantFrom(...MOSTLY_WRONG), weight: 1 },
    ),
    { minLength: 1, maxLength: 6 },
  )
  .map((rules) => rules.join(' '));

function parse(text: string): AccessRules | RuleError {
  try {
    return parseRules(text, [], checkCommandRule);
  } catch (error) {
    if (error instanceof RuleError) return error;
    throw error;
  }
}

const PROBES = [
  ...['GET a', 'SET a 1', 'INCR a', 'INCR b', 'GET a(1)', 'GET (', 'GET other', 'PUBLISH a m'],
  ...['PUBLISH b) m', 'CONFIG GET x', 'CONFIG SET x y', 'SELECT 1', 'SELECT 2', 'KEYS *'],
];

describe.skipIf(redisServerIsMissing())('compared with Redis', () => {
  let server: RedisServer;
  let client: WireClient;

  beforeAll(async () => {
    server = await startRedisServer();
    client = await WireClient.to(server.port);
  });

  afterAll(async () => {
    await client[Symbol.asyncDispose]();
    await server.stop();
  });

  /** The probes that Redis allows with these rules; undefined if it rejects the rules. */
  async function rightsAtRedis(text: string, probes = PROBES): Promise<string[] | undefined> {
    const [, set, ...verdicts] = await client.exchange([
      ['ACL', 'DELUSER', 'u'],
      ['ACL', 'SETUSER', 'u', ...text.split(' ')],
      ...probes.map((probe) => ['ACL', 'DRYRUN', 'u', ...probe.split(' ')]),
    ]);
    if (String(set) !== '+OK\r\n') return undefined;
    return probes.filter((_probe, at) => String(verdicts[at]) === '+OK\r\n');
  }

  test('the same rules are accepted, and their stored form grants the same rights', async () => {
    const property = fc.asyncProperty(texts, async (given) => {
      const text = `+set +incr +publish ${given}`;
      const [parsed, rights] = [parse(text), await rightsAtRedis(text)];
      expect(parsed instanceof RuleError).toBe(rights === undefined);
      if (parsed instanceof RuleError) return;
      const user = String(await client.ask('ACL', 'GETUSER', 'u'));
      expect(parsed.isOn === true).toBe(user.includes('\r\non\r\n'));
      expect(parsed.isOpen).toBe(user.includes('nopass'));
      expect(parsed.digests).toEqual(user.match(/[0-9a-f]{64}/g) ?? []);
      const stored = rulesText(parsed);
      expect(await rightsAtRedis(stored)).toEqual(rights);
      expect(rulesText(parseRules(stored))).toBe(stored);
    });
    await fc.assert(property, { numRuns: 1000 * EFFORT });
  });

  test('the connection rules allow no command that affects other clients', async () => {
    const allowed = ['PING', 'INFO', 'CLUSTER SLOTS', 'CLIENT SETNAME a', 'CLIENT TRACKING ON'];
    const denied = ['CLIENT PAUSE 1', 'CLIENT KILL ID 1', 'CLIENT UNBLOCK 1', 'CLIENT LIST'];
    expect(await rightsAtRedis(CONNECT_RULES, [...allowed, ...denied])).toEqual(allowed);
  });
});

test('an unclosed selector is rejected', () => {
  for (const text of ['(+get ~a', '( (~a) ~b']) expect(parse(text)).toBeInstanceOf(RuleError);
});

test('permissions for the same key pattern are merged', () => {
  expect(parseRules('%R~a %W~a').sets[0].keys).toEqual([
    { pattern: 'a', reads: true, writes: true },
  ]);
});

test('rules stored by earlier releases still load', () => {
  const stored =
    '%R~a %W~a ~* resetchannels &a &* -@all -@dangerus -select|1 +nope (~b -@all +get)';
  expect(parseRules(stored).sets).toHaveLength(2);
});

test('no error contains a part of a password', () => {
  const passwords = fc.array(fc.constantFrom('qq', '(', ')', ' zz', ' +zz'), { minLength: 1 });
  const places = fc.constantFrom('>_', '<_', '#_', '!_', '(>_)', '(+get >_)', '~* >_ ~a');
  fc.assert(
    fc.property(passwords, places, (parts, place) => {
      const parsed = parse(place.replace('_', parts.join('')));
      if (parsed instanceof RuleError) expect(parsed.message).not.toMatch(/qq|zz/);
    }),
    { numRuns: 500 },
  );
});

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { commandNames, COMMANDS } from '../../src/node/commands/index.ts';
import { parseSyntax, type SyntaxArgument } from '../../src/node/commands/algorithms/syntax.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { elementsOf, WireClient } from '../harness/wire-client.ts';
import { Pair } from './pair.ts';

type Value = string | Value[];

/** Decodes a reply of any RESP type into strings and nested arrays. */
function valueOf(reply: Buffer): Value {
  if ('*~%'.includes(String.fromCharCode(reply[0]))) return elementsOf(reply).map(valueOf);
  const text = reply.toString('latin1');
  const from = text.startsWith('$') ? text.indexOf('\r\n') + 2 : 1;
  return text.slice(from, -2);
}

interface Described {
  name: string;
  arity: string;
  flags: Value;
  range: Value[];
  categories: Value;
  tips: Value;
  keys: Value[];
  subcommands: Map<string, Described>;
}

function describedBy(reply: Value): Described | undefined {
  if (typeof reply === 'string') return undefined;
  const [name, arity, flags, first, last, step, categories, tips, keys, inner] = reply;
  const described = (Array.isArray(inner) ? inner : [])
    .map(describedBy)
    .filter((one) => one !== undefined);
  return {
    name: String(name),
    arity: String(arity),
    flags,
    range: [first, last, step],
    categories,
    tips,
    keys: (Array.isArray(keys) ? keys : []).map(withoutNotes),
    subcommands: new Map(described.map((one) => [one.name, one])),
  };
}

/** Redis adds human-readable notes to some key specs. */
function withoutNotes(spec: Value): Value {
  return Array.isArray(spec) && spec[0] === 'notes' ? spec.slice(2) : spec;
}

/** Omits the subcommands, which are compared individually. */
function comparable(described: Described): object {
  const { name, arity, flags, range, categories, tips, keys } = described;
  // In Redis 7.2 these accept a command name alone; 7.0 required one more argument.
  const isNewer = name.startsWith('command|getkeys');
  // Redis 7.2 adds WITHSCORE.
  const hasScore = name === 'zrank' || name === 'zrevrank';
  // It also allows WAIT and blocking commands in scripts.
  const ours = Array.isArray(flags) ? flags : [];
  return {
    name,
    arity: isNewer || hasScore ? '-3' : arity,
    flags:
      name === 'wait'
        ? []
        : ours.filter((flag) => flag !== 'noscript' || !ours.includes('blocking')),
    range,
    categories,
    tips,
    // Our key specs omit the STORE key, which only COMMAND GETKEYS reports.
    keys: /^(sort|georadius)/.test(name) ? keys.slice(0, 1) : keys,
  };
}

describe.skipIf(redisServerIsMissing())('COMMAND, compared with redis-server', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(async () => {
    await pair[Symbol.asyncDispose]();
  });

  it.for([2, 3])('describes every shared command identically in RESP%i', async (version) => {
    await using redis = await WireClient.to(pair.redis.port);
    await using ours = await WireClient.to(pair.node.port);
    const names = COMMANDS.map((spec) => spec.name);
    const [theirs, own] = await Promise.all(
      [redis, ours].map(async (client) => {
        await client.ask('HELLO', `${version}`);
        const reply = valueOf(await client.ask('COMMAND', 'INFO', ...names));
        return Array.isArray(reply) ? reply.map(describedBy) : [];
      }),
    );
    for (const [index, mine] of own.entries()) {
      const other = theirs[index];
      if (other === undefined || mine === undefined) continue;
      expect(comparable(mine)).toEqual(comparable(other));
      for (const [name, sub] of mine.subcommands) {
        const otherSub = other.subcommands.get(name);
        if (otherSub !== undefined) expect(comparable(sub)).toEqual(comparable(otherSub));
      }
    }
    expect(own.length).toBe(COMMANDS.length);
  });

  it('lists every Redis command for the supported data types', async () => {
    await using redis = await WireClient.to(pair.redis.port);
    const types = ['string', 'bitmap', 'hash', 'set', 'sortedset', 'list', 'stream', 'geo'];
    for (const category of types) {
      const reply = valueOf(await redis.ask('COMMAND', 'LIST', 'FILTERBY', 'ACLCAT', category));
      const missing = (Array.isArray(reply) ? reply : []).filter(
        (name) => !commandNames().includes(String(name)),
      );
      expect(missing).toEqual([]);
    }
  });
});

describe('the command table', () => {
  const specs = COMMANDS.flatMap((spec) => [
    { spec, words: 1 },
    ...(spec.subcommands ?? []).map((sub) => ({ spec: sub, words: 2 })),
  ]);

  // As in Redis, COMMAND may be followed by a subcommand, and QUIT by ignored arguments. HOTKEYS
  // START and DEBUG report missing arguments themselves.
  const exceptions = ['command', 'quit', 'start', 'debug'];
  it.for(
    specs
      .filter(({ spec }) => spec.run !== undefined && !exceptions.includes(spec.name))
      .map((each) => [each.spec.name, each] as const),
  )('%s: arity and syntax agree', ([, { spec, words }]) => {
    const syntax = parseSyntax(spec.syntax);
    const required = sum(syntax.map(fewest)) + words;
    expect(Math.abs(spec.arity)).toBe(required);
    expect(spec.arity < 0).toBe(!syntax.every(isFixed));
  });
});

/** The minimum number of words that an argument takes. */
function fewest(argument: SyntaxArgument): number {
  if (argument.isOptional) return 0;
  if (argument.type === 'oneof') {
    return Math.min(...argument.arguments.map(fewest).filter((count) => count > 0));
  }
  if (argument.type === 'block') return sum(argument.arguments.map(fewest));
  return argument.token === undefined || argument.type === 'pure-token' ? 1 : 2;
}

/** Whether the argument always takes the same number of words. */
function isFixed(argument: SyntaxArgument): boolean {
  if (argument.isOptional || argument.isMultiple) return false;
  if (argument.type === 'block') return argument.arguments.every(isFixed);
  if (argument.type !== 'oneof') return true;
  return argument.arguments.every(
    (choice) => isFixed(choice) && fewest(choice) === fewest(argument.arguments[0]),
  );
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

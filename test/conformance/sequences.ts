/**
 * Random sequences that change the state of several connections, sent to a shape and to Redis.
 * Replies, invalidations and the resulting data must be the same.
 */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { EFFORT } from '../harness/effort.ts';
import { startRedisServer } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';
import type { Matrix } from './commands.ts';
import { isError, send, type Deployment, type Route } from './deployment.ts';
import type { Account } from './shapes.ts';
import { TAG } from './tag.ts';
import { until } from '../harness/until.ts';

const CONNECTIONS = 3;
const RUNS = 6;
const [A, B, LIST, OTHER] = ['a', 'b', 'list', 'other'].map((name) => `${TAG}:${name}`);
const INCREMENT = "return redis.call('RPUSH', KEYS[1], redis.call('LLEN', KEYS[1]))";
const REMOVE_FIRST = "redis.call('LPOP', KEYS[1]) return redis.call('RPUSH', KEYS[1], 'again')";

/** Steps by feature. A sequence uses only some features, so that it tests them in more depth. */
const STEPS: ReadonlyArray<readonly string[]> = [
  ['SELECT 0', 'SELECT 1'],
  [`WATCH ${A}`, `WATCH ${LIST} ${B}`, 'UNWATCH', 'MULTI', 'EXEC'],
  ['MULTI', 'MULTI', 'EXEC', 'EXEC', 'DISCARD', 'GET'],
  ['RESET', 'login', 'login'],
  ['login', 'owner', 'HELLO 2', 'HELLO 3', 'CLIENT SETNAME name', 'CLIENT GETNAME'],
  ['track', 'track', 'CLIENT TRACKING OFF', `GET ${B}`, `SCARD ${A}`],
  [`BLPOP ${LIST} 0`, `BLMOVE ${LIST} ${OTHER} LEFT RIGHT 0`, `RPUSH ${LIST} x y`],
  ['disconnect'],
  ['increment', 'remove-first'],
];
const DATA_STEPS = [
  ...[`SADD ${A} 1`, `SADD ${A} 2`, `SMEMBERS ${A}`, `DEL ${A}`, `SET ${B} v`, `GET ${A}`],
  ...[`MGET ${A} ${B}`, `DEL ${B} ${LIST}`, `RPUSH ${LIST} z`, `LPOP ${LIST}`, `LLEN ${LIST}`],
];

type Sequence = ReadonlyArray<readonly [connection: number, step: string]>;

const sequences: fc.Arbitrary<Sequence> = fc
  .subarray([...STEPS], { minLength: 2 })
  .chain((features) => {
    const step = fc.oneof(fc.constantFrom(...DATA_STEPS), fc.constantFrom(...features.flat()));
    const connection = fc.nat(CONNECTIONS - 1);
    return fc.array(fc.tuple(connection, step), { minLength: 1, maxLength: 60, size: 'max' });
  });

interface Sides {
  readonly deployment: Deployment;
  readonly account: Account;
  /** The port of a Redis that has `account`'s logins. */
  readonly redisPort: number;
  readonly admin: WireClient;
  /** Fills the memory of both servers. Undefined if the memory stays free. */
  readonly fill: (() => Promise<AsyncDisposable>) | undefined;
}

/** One client's connections to Redis and to the shape. */
interface Twin {
  readonly redis: WireClient;
  readonly ours: WireClient;
  isInMulti: boolean;
  hasWatched: boolean;
}

/** The replies of a blocked client. */
interface Blocked {
  readonly twin: Twin;
  readonly replies: Promise<string[][]>;
}

/** Removes server and connection details, and error texts that changed in Redis 7.2. */
function comparable(reply: string): string {
  return reply
    .replaceAll(/\$6\r\nserver\r\n[^]*?proto\r\n(:\d)[^]*?modules\r\n\*0\r\n/g, 'hello $1')
    .replaceAll(/(-OOM|-NOAUTH|-EXECABORT)[^\r]*/g, '$1');
}

class Run implements AsyncDisposable {
  readonly #sides: Sides;
  readonly #route: Route;
  readonly #stack = new AsyncDisposableStack();
  readonly #twins = new Map<number, Twin>();
  #blocked: Blocked | undefined;

  constructor(sides: Sides, route: Route) {
    this.#sides = sides;
    this.#route = route;
  }

  async compare(sequence: Sequence): Promise<void> {
    const control = await this.#connect('proxy');
    for (const database of ['1', '0']) {
      await this.#both(control, ['SELECT', database], ['DEL', A, B, LIST, OTHER]);
    }
    await this.#both(control, ['SADD', A, '0'], ['RPUSH', LIST, 'first', 'second']);
    this.#stack.use(await this.#sides.fill?.());
    for (const [connection, step] of sequence) {
      const twin = this.#twins.get(connection) ?? (await this.#connect(this.#route));
      this.#twins.set(connection, twin);
      if (step === 'disconnect') await this.#disconnect(connection, twin, control);
      else if (twin !== this.#blocked?.twin) await this.#step(twin, step, control);
    }
    // Redis tracks keys across databases, and keeps doing so after tracking is turned off.
    const isTrackingSame = !sequence.some(([, step]) =>
      /SELECT|OFF|RESET|HELLO 2|login|owner/.test(step),
    );
    for (const twin of isTrackingSame ? this.#twins.values() : []) await this.#invalidations(twin);
    for (const database of ['0', '1']) {
      const reads = [LIST, OTHER].map((key) => ['LRANGE', key, '0', '-1']);
      const requests = [['SELECT', database], ['SMEMBERS', A], ['GET', B], ...reads];
      const [redis, ours] = await this.#both(control, ...requests);
      assert.deepEqual(ours, redis, `the data of database ${database}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
    if (this.#blocked) await this.#sides.deployment.untilBlocked(0);
  }

  async #connect(route: Route): Promise<Twin> {
    const { deployment, account, redisPort } = this.#sides;
    const redis = this.#stack.use(await WireClient.to(redisPort));
    await redis.ask('AUTH', account.login.username, account.login.password);
    const ours = this.#stack.use(await deployment.connect(route, account.login));
    return { redis, ours, isInMulti: false, hasWatched: false };
  }

  async #both({ redis, ours }: Twin, ...requests: string[][]): Promise<string[][]> {
    return Promise.all([send(redis, ...requests), send(ours, ...requests)]);
  }

  #requestsOf(twin: Twin, step: string): string[][] {
    const { account } = this.#sides;
    if (step === 'login' || step === 'owner') {
      return [['AUTH', account[step].username, account[step].password]];
    }
    if (step === 'increment') return [['EVAL', INCREMENT, '1', LIST]];
    if (step === 'remove-first') return [['EVAL', REMOVE_FIRST, '1', LIST]];
    if (step !== 'track') return [step.split(' ')];
    // Tracking in RESP2 is refused here: see docs/differences.md.
    return twin.isInMulti ? [] : ['HELLO 3', 'CLIENT TRACKING ON'].map((line) => line.split(' '));
  }

  async #step(twin: Twin, step: string, control: Twin): Promise<void> {
    if (step.startsWith('BL') && !twin.isInMulti) {
      // With one blocked client at a time, the order in which they are served is not a race.
      if (this.#blocked === undefined) await this.#block(twin, step.split(' '), control);
    } else {
      for (const words of this.#requestsOf(twin, step)) await this.#exchange(twin, words);
    }
    if (this.#blocked === undefined || (await isBlocked(control))) return;
    const [[redis], [ours]] = await this.#blocked.replies;
    this.#blocked = undefined;
    assert.equal(comparable(ours), comparable(redis), `the blocked client's reply after ${step}`);
  }

  async #exchange(twin: Twin, words: string[]): Promise<void> {
    const [ours] = await send(twin.ours, words);
    twin.hasWatched ||= words[0] === 'WATCH';
    // `EXEC` returns null if the shard of a watched key has moved.
    const mayHaveMoved = this.#sides.deployment.isSwitching && twin.hasWatched;
    const isAborted = words[0] === 'EXEC' && mayHaveMoved && /^(\*-1|_)/.test(ours);
    const redis = await this.#askRedis(twin, isAborted ? ['DISCARD'] : words);
    // A proxy does not know that memory is full: the transaction is refused at `EXEC`.
    const isRefusedLater =
      this.#route === 'proxy' && ours === '+QUEUED\r\n' && redis.startsWith('-OOM');
    if (!isAborted && !isRefusedLater)
      assert.equal(
        comparable(ours),
        comparable(redis),
        `${words.join(' ')}: ${ours} instead of ${redis}`,
      );
    if (words[0] === 'MULTI' && !isError(redis)) twin.isInMulti = true;
    if (/^(EXEC|DISCARD|RESET)$/.test(words[0])) twin.isInMulti = false;
  }

  /** Makes Redis 7.0 emulate our transaction behavior, as described in docs/differences.md. */
  async #askRedis({ redis, isInMulti }: Twin, words: string[]): Promise<string> {
    const { admin, fill } = this.#sides;
    const [name] = words;
    // Redis refuses `SAVE` in a transaction as `HELLO` and `AUTH` are refused here.
    if (isInMulti && /^(HELLO|AUTH)$/.test(name)) return (await send(redis, ['SAVE']))[0];
    const isSpared =
      isInMulti && fill !== undefined && !/^(EXEC|SET|SADD|RPUSH|BLMOVE)$/.test(name);
    if (isSpared) await admin.ask('CONFIG', 'SET', 'maxmemory', '0');
    const [reply] = await send(redis, words);
    if (isSpared) await admin.ask('CONFIG', 'SET', 'maxmemory', '1');
    return reply;
  }

  async #block(twin: Twin, words: string[], control: Twin): Promise<void> {
    const state = { isAnswered: false };
    const redis = send(twin.redis, words).finally(() => (state.isAnswered = true));
    this.#blocked = { twin, replies: Promise.all([redis, send(twin.ours, words)]) };
    await until('Redis has the command', async () => state.isAnswered || isBlocked(control));
    if (!state.isAnswered) await this.#sides.deployment.untilBlocked(1);
  }

  async #disconnect(connection: number, twin: Twin, control: Twin): Promise<void> {
    this.#twins.delete(connection);
    await Promise.all([twin.redis, twin.ours].map(async (one) => one[Symbol.asyncDispose]()));
    if (this.#blocked?.twin !== twin) return;
    this.#blocked = undefined;
    await until('Redis notices the disconnect', async () => !(await isBlocked(control)));
    await this.#sides.deployment.untilBlocked(0);
  }

  /** More invalidations than Redis sends are harmless, and a null one covers all keys. */
  async #invalidations({ redis, ours }: Twin): Promise<void> {
    const has = ({ pushes }: WireClient, text: string) => pushes.some((one) => one.includes(text));
    for (const key of [A, B, LIST].filter((one) => has(redis, one))) {
      await until(`${key} is invalidated`, () => has(ours, key) || has(ours, '\n_'), {
        timeoutMs: 10_000,
      });
    }
  }
}

export async function checkSequences(matrix: Matrix, memory: 'free' | 'full'): Promise<void> {
  const { deployment, account } = matrix;
  await using redis = await startRedisServer();
  await using admin = await WireClient.to(redis.port);
  await admin.ask('CONFIG', 'SET', 'requirepass', 'unknown');
  for (const { username, password } of [account.owner, account.login]) {
    await admin.ask('ACL', 'SETUSER', username, 'on', `>${password}`, '+@all', '~*', '&*');
  }
  const fill = async (): Promise<AsyncDisposable> => {
    const stack = new AsyncDisposableStack();
    await admin.ask('CONFIG', 'SET', 'maxmemory', '1');
    stack.defer(async () => void (await admin.ask('CONFIG', 'SET', 'maxmemory', '0')));
    stack.use(await deployment.fillMemory(account));
    return stack;
  };
  const sides = { deployment, account, admin, redisPort: redis.port };
  // A former primary redirects the commands that change a connection's state.
  const routes = fc.constantFrom(...deployment.routes.filter((route) => route !== 'forwarded'));
  const property = fc.asyncProperty(routes, sequences, async (route, sequence) => {
    await using run = new Run({ ...sides, fill: memory === 'full' ? fill : undefined }, route);
    await run.compare(sequence);
  });
  // Filling the memory takes most of the time of a run, and would make shrinking too slow.
  const numRuns = (memory === 'full' ? 2 : RUNS) * EFFORT ** 2;
  await fc.assert(property, {
    numRuns,
    includeErrorInReport: true,
    endOnFailure: memory === 'full',
  });
}

async function isBlocked({ redis }: Twin): Promise<boolean> {
  return (await redis.ask('INFO', 'clients')).includes('blocked_clients:1');
}

/**
 * A tenant that may not evict, at its memory quota. Transactions and scripts move jobs between a list, a
 * set and a sorted set: first they remove the job, which needs no memory, and then they add it.
 *
 * Promise: each is executed in full or not at all, on the primary and on whichever replica succeeds it.
 * So every job is always in exactly one place.
 */
import type { Runtime } from '../../../../base/runtime/index.ts';
import { OracleViolation } from '../../../kernel/simulation.ts';
import { isList, type Plain } from '../replies/questions.ts';
import { isError, TenantConnection } from './tenant-connection.ts';
import {
  duringFaults,
  nodesOf,
  proxiesOf,
  type Workload,
  type WorkloadHost,
  type WorkloadKind,
} from './workload.ts';

type Request = readonly string[];

const QUOTA_BYTES = 1024 * 1024;
const PACE_MS = 50;
const JOBS = 12;
/** Two of them are about what is left when memory counts as full. */
const BALLAST = 'x'.repeat(4000);
const BALLAST_A_BATCH = 16;

const KEYS = ['{jobs}list', '{jobs}set', '{jobs}zset', '{jobs}created', '{jobs}ballast'];
const [LIST, SET, SORTED_SET, , BALLAST_KEY] = KEYS;

const evaluate = (script: string, ...args: string[]): Request => [
  ...['EVAL', script, String(KEYS.length), ...KEYS],
  ...args,
];

/** Also after a failover that has lost everything. */
const CREATE = evaluate(`
if redis.call('EXISTS', KEYS[4]) == 1 then return 0 end
redis.call('DEL', KEYS[1], KEYS[2], KEYS[3])
for job = 1, ${JOBS} do redis.call('RPUSH', KEYS[1], 'job' .. job) end
return redis.call('SET', KEYS[4], '')`);

const COUNT = evaluate(`
if redis.call('EXISTS', KEYS[4]) == 0 then return false end
return redis.call('LLEN', KEYS[1]) + redis.call('SCARD', KEYS[2]) + redis.call('ZCARD', KEYS[3])`);

/** Executes the commands in its arguments, each preceded by its number of words. */
const EXECUTE = `
local at = 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
return 1`;

export const fullMemory: WorkloadKind = {
  settings: () => ({ policy: 'noeviction', maxMemoryBytes: QUOTA_BYTES }),
  // Its one shard must hold the quota and its headroom, and a node divides its memory among up to eight.
  memoryBytes: 9 * QUOTA_BYTES,
  draw: (scenario, draws) => (draws.chance([1, 10]) ? scenario : undefined),
  create: (host) => new FullMemory(host),
};

class FullMemory implements Workload {
  readonly #host: WorkloadHost;
  #turn = 0;
  #areJobsCreated = false;
  /** Moves that have succeeded since memory was last full. */
  #sinceFull = Infinity;

  constructor(host: WorkloadHost) {
    this.#host = host;
  }

  run(runtime: Runtime): void {
    const { scenario, account } = this.#host;
    const hosts = [...proxiesOf(scenario), ...nodesOf(scenario)];
    const connection = new TenantConnection(runtime, { login: account.name, hosts });
    duringFaults(this.#host, runtime, PACE_MS, () => {
      if (!connection.connect() || connection.isBusy) return;
      const { host } = connection;
      connection.send([...this.#next(), COUNT], (replies) => this.#check(host, replies));
    });
  }

  #next(): Request[] {
    if (!this.#areJobsCreated) return [CREATE];
    // The node's share of the quota may have grown.
    if (this.#sinceFull > 8) {
      return Array.from({ length: BALLAST_A_BATCH }, () => ['RPUSH', BALLAST_KEY, BALLAST]);
    }
    const draws = this.#host.simulation.stream('full memory').sequence((this.#turn += 1));
    if (draws.chance([1, 6])) return [['LTRIM', BALLAST_KEY, '3', '-1']];
    const job = `job${draws.between(1, JOBS)}`;
    const isScript = draws.chance([1, 2]);
    const commands = [
      ...[
        ['LREM', LIST, '0', job],
        ['SREM', SET, job],
        ['ZREM', SORTED_SET, job],
      ],
      // Memory may become full in the middle.
      ...(draws.chance([1, 2]) ? [['RPUSH', BALLAST_KEY, BALLAST]] : []),
      draws.pick([
        ['RPUSH', LIST, job],
        ['SADD', SET, job],
        ['ZADD', SORTED_SET, '0', job],
      ]),
    ];
    if (!isScript) return [['MULTI'], ...commands, ['EXEC']];
    return [evaluate(EXECUTE, ...commands.flatMap((words) => [String(words.length), ...words]))];
  }

  #check(host: string, replies: readonly Plain[]): void {
    const { simulation } = this.#host;
    const [outcome, jobs] = replies.slice(-2);
    const isFull = replies.some((reply) => isError(reply) && reply.includes('OOM '));
    this.#sinceFull = isFull ? 0 : this.#sinceFull + 1;
    simulation.sometimes(
      isFull && isError(outcome, 'EXECABORT'),
      'cluster: a transaction is refused because memory is full',
    );
    const failed = isList(outcome) ? outcome.find((reply) => isError(reply, 'OOM')) : undefined;
    if (failed !== undefined) {
      throw new OracleViolation('atomicity', `${host} executes a part of a transaction: ${failed}`);
    }
    if (isError(jobs)) return;
    this.#areJobsCreated = jobs !== null;
    if (jobs === null || jobs === JOBS) return;
    const sentence = `${host} has ${JSON.stringify(jobs)} jobs of ${JOBS} after the reply ${JSON.stringify(outcome)}`;
    throw new OracleViolation('atomicity', sentence);
  }
}

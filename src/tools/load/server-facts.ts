/** Facts about a server, queried once before the benchmark. */
import { CachectlError, isLoopback } from '../../model/index.ts';
import { type Reply, ReplyError, replyText, isList } from '../../base/resp/index.ts';
import { exchange, nameOf, readInfo } from './exchange.ts';
import type { Target } from './lane.ts';
import { readCpuTime } from './process-cpu.ts';
import { runtimeFor } from './target-runtime.ts';

export interface ServerFacts {
  /** Such as `redis 7.0.15`. */
  readonly name: string;
  /** Set if the process is local and can be inspected. */
  readonly pid: number | undefined;
  /** Whether it serves a slot itself. A standalone server serves all. */
  readonly serves: (slot: number) => boolean;
}

/**
 * @throws {CachectlError} `ERR_CACHECTL_CONNECT`, `ERR_CACHECTL_TIMEOUT` or `ERR_CACHECTL_AUTH`,
 *   naming the address.
 */
export async function askForFacts(target: Target, timeoutMs: number): Promise<ServerFacts> {
  const { tenant = 'default', secret } = target;
  const requests = [
    ['CLUSTER', 'MYID'],
    ['CLUSTER', 'SLOTS'],
    ['INFO', 'server'],
  ];
  if (secret !== undefined) requests.unshift(['AUTH', tenant, secret]);
  const replies = await exchange(await runtimeFor(target), target, requests, timeoutMs);
  const refusal = replies.find(
    (reply) => reply instanceof ReplyError && /^(WRONGPASS|NOAUTH)/.test(reply.text),
  );
  if (refusal instanceof ReplyError) {
    const hint = 'Pass the tenant with --tenant, and its secret in CACHECTL_SECRET.';
    const message = `${nameOf(target)}: ${refusal.text}`;
    throw new CachectlError('ERR_CACHECTL_AUTH', message, { hint });
  }
  const fields = readInfo(replies[replies.length - 1]);
  const pid = Number(fields.get('process_id'));
  const isHere = isLoopback(target.address.host) && readCpuTime(pid) !== undefined;
  return {
    name: fields.get('server_name') ?? `redis ${fields.get('redis_version') ?? 'of no version'}`,
    pid: isHere ? pid : undefined,
    serves: servedBy(replies.at(-3) ?? null, replies.at(-2) ?? null),
  };
}

/** Derived from the replies to `CLUSTER MYID` and `CLUSTER SLOTS`. */
function servedBy(id: Reply, slots: Reply): ServerFacts['serves'] {
  const ownId = replyText(id);
  if (ownId === undefined || !isList(slots) || slots.length === 0) return () => true;
  const own = slots.filter(isList).filter(([, , primary]) => {
    return isList(primary) && replyText(primary[2]) === ownId;
  });
  return (slot) => own.some(([first, last]) => slot >= Number(first) && slot <= Number(last));
}

/** Asks a key's primary about the key, and about evictions and expiries that may explain a miss. */
import { CachectlError } from '../../model/errors.ts';
import { readInfo } from '../../tools/load/exchange.ts';
import { type Reply, ReplyError, replyText } from '../../base/resp/index.ts';
import type { ListedNode } from '../data/node-access.ts';
import { askNode, type Caller } from './node-probe.ts';

interface KeyFacts {
  readonly type: string;
  /** Null: it does not expire. */
  readonly ttlMs: number | null;
  /** Memory use, including overhead. */
  readonly bytes: number;
  readonly idleSeconds: number;
  /** The eviction policy's estimate of its recent use; null if the policy keeps none. */
  readonly frequency: number | null;
}

/** The tenant's keys that this node has removed since it started. */
export interface Losses {
  readonly evicted: number;
  readonly expired: number;
  readonly uptimeSeconds: number;
}

export interface Answer {
  /** Null: there is no such key. */
  readonly key: KeyFacts | null;
  readonly losses: Losses;
}

/**
 * Undefined if the node no longer serves the key.
 *
 * @throws {CachectlError} if the node cannot be queried
 */
export async function askForKey(
  owner: ListedNode,
  caller: Caller,
  key: string,
): Promise<Answer | undefined> {
  // Ask for frequency and idle time first: the other commands may count as accesses.
  const replies = await askNode(owner, caller, [
    ['OBJECT', 'FREQ', key],
    ['OBJECT', 'IDLETIME', key],
    ['TYPE', key],
    ['PTTL', key],
    ['MEMORY', 'USAGE', key],
    ['INFO', 'server', 'stats'],
  ]);
  const [frequency, idle, type, ttl, bytes, infoReply] = replies;
  if (type instanceof ReplyError) {
    if (type.text.startsWith('MOVED ')) return undefined;
    throw new CachectlError('ERR_CACHECTL_FAILED', `the primary replied: ${type.text}`);
  }
  const info = readInfo(infoReply);
  const losses = {
    evicted: Number(info.get('evicted_keys')),
    expired: Number(info.get('expired_keys')),
    uptimeSeconds: Number(info.get('uptime_in_seconds')),
  };
  const ttlMs = Number(ttl);
  // The key may have expired between two of the commands.
  const isMissing = type === 'none' || ttlMs === -2 || bytes === null;
  if (isMissing) return { key: null, losses };
  return {
    key: {
      type: replyText(type) ?? 'unknown',
      ttlMs: ttlMs < 0 ? null : ttlMs,
      bytes: Number(bytes),
      idleSeconds: Number(idle),
      frequency: numberOf(frequency),
    },
    losses,
  };
}

function numberOf(reply: Reply): number | null {
  return typeof reply === 'number' ? reply : null;
}

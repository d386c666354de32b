/** What the node that serves a key knows of it, and why it may have lost it. */
import { CachectlError } from '../../model/errors.ts';
import { readInfo } from '../../tools/load/exchange.ts';
import { type Reply, ReplyError, replyText } from '../../base/resp/index.ts';
import type { ListedNode } from '../data/node-access.ts';
import { askNode, type Caller } from './node-probe.ts';

interface KeyFacts {
  readonly type: string;
  /** Null: it does not expire. */
  readonly ttlMs: number | null;
  /** Bytes with what is kept beside the value. */
  readonly bytes: number;
  readonly idleSeconds: number;
  /** The eviction policy's estimate of how often it was used of late; null: the policy has none. */
  readonly frequency: number | null;
}

/** What went of all keys of the tenant at this node, since it started. */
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
 * Undefined where the node does not serve the key any more.
 *
 * @throws {CachectlError} where it cannot be asked
 */
export async function askForKey(
  owner: ListedNode,
  caller: Caller,
  key: string,
): Promise<Answer | undefined> {
  // How warm the key is comes first: the other questions may count as uses of it.
  const replies = await askNode(owner, caller, [
    ['OBJECT', 'FREQ', key],
    ['OBJECT', 'IDLETIME', key],
    ['TYPE', key],
    ['PTTL', key],
    ['MEMORY', 'USAGE', key],
    ['INFO', 'server', 'stats'],
  ]);
  const [frequency, idle, type, ttl, bytes, told] = replies;
  if (type instanceof ReplyError) {
    if (type.text.startsWith('MOVED ')) return undefined;
    throw new CachectlError('ERR_CACHECTL_FAILED', `the primary replied: ${type.text}`);
  }
  const info = readInfo(told);
  const losses = {
    evicted: Number(info.get('evicted_keys')),
    expired: Number(info.get('expired_keys')),
    uptimeSeconds: Number(info.get('uptime_in_seconds')),
  };
  const ttlMs = Number(ttl);
  // It may have expired between two of the questions.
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

/**
 * TLS between simulated processes: who speaks it with whom, and what it costs to find out. The bytes
 * themselves are as they are.
 */
import type { Security } from '../../base/runtime/index.ts';

/**
 * What a process has of TLS: no certificate; one, while others may be plain; one, and nothing is plain.
 */
export type SimTls = 'none' | 'prefer' | 'require';

export interface TlsSide {
  readonly tls: SimTls;
  readonly security: Security;
}

/** How a connection comes about. `late`: in plain text, after TLS was tried in vain. */
export type Meeting = 'plain' | 'late' | 'tls' | 'refused';

/** For clients a port is of one kind; one for members takes both, until nothing may be plain. */
export function meet(caller: TlsSide, listener: TlsSide): Meeting {
  const isForMembers = listener.security === 'members' || listener.security === 'everybody';
  const takesTls = listener.security === 'clients' || (isForMembers && listener.tls !== 'none');
  const takesPlain = listener.security === 'plain' || (isForMembers && listener.tls !== 'require');
  const triesTls = caller.security !== 'plain' && caller.tls !== 'none';
  if (triesTls && takesTls) return 'tls';
  if (!triesTls) return takesPlain ? 'plain' : 'refused';
  return caller.tls === 'prefer' && takesPlain ? 'late' : 'refused';
}

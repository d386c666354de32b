/**
 * Models TLS negotiation between simulated processes: its outcome and its cost. Data is not
 * encrypted.
 */
import type { Security } from '../../base/runtime/index.ts';

/** The TLS mode: no certificate; a certificate, with plain text allowed; or TLS only. */
export type SimTls = 'none' | 'prefer' | 'require';

export interface TlsSide {
  readonly tls: SimTls;
  readonly security: Security;
}

/** The outcome of the negotiation. `late`: plain text, after a failed TLS attempt. */
export type TlsOutcome = 'plain' | 'late' | 'tls' | 'refused';

/** A client port is either plain or TLS. A member port accepts both, unless TLS is required. */
export function meet(caller: TlsSide, listener: TlsSide): TlsOutcome {
  const isForMembers = listener.security === 'members' || listener.security === 'everybody';
  const takesTls = listener.security === 'clients' || (isForMembers && listener.tls !== 'none');
  const takesPlain = listener.security === 'plain' || (isForMembers && listener.tls !== 'require');
  const triesTls = caller.security !== 'plain' && caller.tls !== 'none';
  if (triesTls && takesTls) return 'tls';
  if (!triesTls) return takesPlain ? 'plain' : 'refused';
  return caller.tls === 'prefer' && takesPlain ? 'late' : 'refused';
}

/** The parts of `Call`, `Command` and `Session` that guardrails use. */
import type { Address } from '../../../base/runtime/index.ts';
import type { Arguments } from '../../request/request.ts';
import type { KeyAccess, RequestKeys } from '../../request/request-keys.ts';

export interface GuardedClient {
  readonly connection: { readonly remote: Address };
  /** Empty if it has set none. */
  readonly labels: { readonly name: string };
  readonly connectedAtMs: number;
  /** The length of its current pipeline so far. */
  readonly pipeline: { readonly length: number; exceeds(requestsMax: number): boolean };
  /** Discards the commands queued since `MULTI`. */
  endTransaction(): void;
}

export interface GuardedCall extends Arguments {
  readonly session: GuardedClient;
  readonly nowMs: number;
  fail(text: string): void;
}

export interface GuardedCommand {
  readonly fullName: string;
  readonly isExec: boolean;
  /** False for connection setup, `MULTI` and `EXEC`. */
  readonly isOperation: boolean;
  /** Whether it can store new data. */
  readonly deniesOom: boolean;
  readonly changesKeys: boolean;
  readonly checksSizes?: boolean;
  keysOf(request: Arguments): RequestKeys;
  mayCreate(access: KeyAccess): boolean;
  scanSizeOf(call: GuardedCall): number;
  longestValueOf(call: GuardedCall): number | undefined;
  rejected: number;
}

/** What a session needs of its node. */
import type { Runtime, SystemError } from '../../base/runtime/index.ts';
import type { RequestArguments } from '../request/request.ts';
import type { RequestTimes } from './request-times.ts';
import type { NodeStats } from '../stats/stats.ts';
import type { BlockedClients } from './blocked-clients.ts';
import type { OutputHost } from './session-output.ts';
import type { StateHost } from './session-state.ts';
import type { Session } from './session.ts';
import type { Turn } from './turn.ts';

export interface SessionHost extends StateHost {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly turn: Turn;
  readonly requestTimes: Pick<RequestTimes, 'read'>;
  readonly stats: Pick<NodeStats, 'commands' | 'inputBytes' | 'outputBytes' | 'protocolErrors'>;
  readonly clientMemory: OutputHost['clientMemory'] & {
    inputBytes: number;
    checkInput(): void;
  };
  readonly clients: {
    endSlow(session: Session): void;
    endFailed(session: Session, error: unknown): void;
    lingers(session: Session): void;
    left(session: Session, error: SystemError | undefined): void;
  };
  readonly suspensions: { readonly departed: { add(session: Session): void } };
  readonly longReads: { drained(session: Session): void };
  readonly proxyHook: { answersWriter(session: Session): void } | undefined;
  readonly blocked: BlockedClients<Session>;
  readonly watches: { end(session: Session): void };
  /** Refreshes the clock and checks the lease for the requests that follow. */
  beginBatch(): void;
  readonly executor: { execute(session: Session, request: RequestArguments): void };
}

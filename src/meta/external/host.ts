/** The options and shared state of a peer whose log is in an external store. */
import type {
  ClusterId,
  PeerId,
  PeerTransport,
  RaftLimits,
  Role,
  StateMachine,
  Term,
} from '../../raft/index.ts';
import type { SessionStateMachine } from '../../raft/sessions.ts';
import type { MessageBody } from '../../raft/state.ts';
import type { Coroutine } from '../../base/runtime/coroutine.ts';
import type { Address, Runtime, SystemError } from '../../base/runtime/index.ts';
import type { ExternalStore } from './external-store.ts';
import type { LogFollower } from './log-follower.ts';
import type { ExternalRules } from './rules.ts';
import type { StoreProblems } from './store-problems.ts';

export interface ExternalPeerOptions {
  readonly runtime: Runtime;
  readonly store: ExternalStore;
  readonly cluster: ClusterId;
  readonly peer: PeerId;
  /** This peer's advertised address. */
  readonly address: Address;
  readonly stateMachine: StateMachine;
  readonly transport: Pick<PeerTransport, 'start' | 'send' | 'setPeers' | 'stop' | 'announcedBy'>;
  readonly limits: Partial<RaftLimits>;
  /** Records between two snapshots. Default: 1000. */
  readonly snapshotRecords?: number;
  readonly rules?: Partial<ExternalRules>;
  /** Called when this peer learns of a leadership change. */
  readonly onChange: (role: Role, term: Term) => void;
  /** Called with the duration of each log write. */
  readonly onWrite: (durationUs: number) => void;
  /** Called when the peer has stopped permanently after a failure. */
  readonly onFailure: (error: Error) => void;
}

export interface Host {
  readonly options: ExternalPeerOptions;
  readonly limits: RaftLimits;
  readonly rules: ExternalRules;
  readonly log: LogFollower;
  readonly machine: SessionStateMachine;
  readonly problems: StoreProblems;
  readonly term: number;
  /** The configured timeout, extended while this peer's machine is overloaded. */
  readonly electionTimeoutUs: number;
  /** Reads the log to its current end. Concurrent callers share one pass. */
  catchUp(): Coroutine<void>;
  send(to: PeerId, body: MessageBody): void;
  /** Runs the steps. Store errors go to `done`; any other exception stops the peer. */
  run(steps: Coroutine<void>, done: (error: SystemError | undefined) => void): void;
  fail(error: unknown): void;
}

export const nowUsOf = ({ options }: Host): number => options.runtime.clock.monotonicUs();

/** The other members' addresses. */
export function othersOf({ log, options }: Host): ReadonlyMap<PeerId, Address> {
  return new Map([...log.configuration.addresses].filter(([peer]) => peer !== options.peer));
}

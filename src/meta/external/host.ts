/** What the parts of a peer share whose log an external store keeps. */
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
import type { Steps } from '../../raft/steps.ts';
import type { Address, Runtime, SystemError } from '../../runtime/index.ts';
import type { ExternalStore } from './external-store.ts';
import type { LogFollower } from './log-follower.ts';
import type { ExternalRules } from './rules.ts';
import type { Troubles } from './troubles.ts';

export interface ExternalPeerOptions {
  readonly runtime: Runtime;
  readonly store: ExternalStore;
  readonly cluster: ClusterId;
  readonly peer: PeerId;
  /** Where the other peers reach this one. */
  readonly address: Address;
  readonly stateMachine: StateMachine;
  readonly transport: Pick<PeerTransport, 'start' | 'send' | 'setPeers' | 'stop' | 'announcedBy'>;
  readonly limits: Partial<RaftLimits>;
  /** A snapshot is written after so many records. Default: 1000. */
  readonly snapshotRecords?: number;
  readonly rules?: Partial<ExternalRules>;
  /** To be told when it changes who leads, as far as this peer knows. */
  readonly onChange: (role: Role, term: Term) => void;
  /** Told what the store took to write a record. */
  readonly onWrite: (durationUs: number) => void;
  /** The peer has stopped by itself, for good. */
  readonly onFailure: (error: Error) => void;
}

export interface Host {
  readonly options: ExternalPeerOptions;
  readonly limits: RaftLimits;
  readonly rules: ExternalRules;
  readonly log: LogFollower;
  readonly machine: SessionStateMachine;
  readonly troubles: Troubles;
  readonly term: number;
  /** That of the limits, and more while this peer's machine is busy. */
  readonly electionTimeoutUs: number;
  /** Reads all that is in the log by now; one at a time, for all who ask. */
  catchUp(): Steps<void>;
  send(to: PeerId, body: MessageBody): void;
  /** Carries the steps out; what no store does ends the peer. `done` gets what the store did. */
  run(steps: Steps<void>, done: (error: SystemError | undefined) => void): void;
  fail(error: unknown): void;
}

export const nowUsOf = ({ options }: Host): number => options.runtime.clock.monotonicUs();

/** Who takes part beside this peer, and where. */
export function othersOf({ log, options }: Host): ReadonlyMap<PeerId, Address> {
  return new Map([...log.configuration.addresses].filter(([peer]) => peer !== options.peer));
}

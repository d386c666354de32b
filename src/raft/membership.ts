/**
 * The leader's side of a membership change: appends each step of `configuration-change.ts` once the
 * previous one is committed.
 *
 * Until the joint step, the desired configuration exists only in this leader's memory. If the
 * leader fails before then, only learners are left behind, and the caller retries. That is why a
 * change lists the desired members rather than a difference. Once the joint configuration is in the
 * log, any later leader completes the change.
 */
import {
  addLearners,
  changeProblem,
  enterJoint,
  keepsVoters,
  leaveJoint,
  newVoters,
} from './configuration-change.ts';
import { encodeConfiguration, isJoint, isVoter } from '../base/wal/configuration.ts';
import type { AdministrationOutcome, ConfigurationChange } from './effects.ts';
import type { Replication } from './replication.ts';
import type { RaftState } from './state.ts';
import type { Configuration, Index, PeerId } from './types.ts';

export class Membership {
  readonly #state: RaftState;
  readonly #replication: Replication;
  readonly #append: (configuration: Configuration) => void;
  #wanted: ConfigurationChange | undefined;
  #settled: Index | undefined;

  /** @param append writes a configuration entry into the leader's log. */
  constructor(
    state: RaftState,
    replication: Replication,
    append: (configuration: Configuration) => void,
  ) {
    this.#state = state;
    this.#replication = replication;
    this.#append = append;
  }

  change(change: ConfigurationChange): AdministrationOutcome {
    const { configuration, log, rules, term } = this.#state;
    if (!rules.mayChange(log, log.termAt(log.commit), term)) {
      const message = 'an earlier change, or the start of this term, is not committed yet';
      return { accepted: false, refused: 'changePending', message };
    }
    const problem = changeProblem(configuration, change);
    if (problem !== undefined) {
      const refused = isJoint(configuration) ? 'changePending' : 'invalidChange';
      return { accepted: false, refused, message: problem };
    }
    this.#wanted = change;
    if (this.#laggards(change).length > 0)
      this.#appendUnlessSame(addLearners(configuration, change));
    this.#promote();
    return { accepted: true };
  }

  /**
   * Takes the next step, if one is due. Call when the commit index or a follower has advanced, or a
   * configuration was appended.
   * @returns false if this peer was removed and must step down.
   */
  advance(): boolean {
    const { configuration, id, log, rules } = this.#state;
    if (isJoint(configuration)) {
      if (rules.mayLeaveJoint(log)) this.#append(leaveJoint(configuration));
      return true;
    }
    if (log.configurationIndex > log.commit) return true;
    if (this.#settled !== log.configurationIndex) {
      this.#settled = log.configurationIndex;
      this.#replication.dropFormerMembers();
    }
    this.#promote();
    return isVoter(configuration, id);
  }

  /** Enters the joint configuration as soon as all new voters have caught up. */
  #promote(): void {
    const change = this.#wanted;
    const { configuration, log, outbox, rules } = this.#state;
    if (change === undefined || log.configurationIndex > log.commit) return;
    if (this.#laggards(change).length > 0) return;
    this.#wanted = undefined;
    for (const peer of newVoters(configuration, change)) outbox.event({ kind: 'caughtUp', peer });
    const joint = enterJoint(configuration, change);
    const isDirect = !rules.needsJoint(keepsVoters(configuration, change));
    this.#appendUnlessSame(isDirect ? leaveJoint(joint) : joint);
  }

  /** New voters that have not caught up yet. */
  #laggards(change: ConfigurationChange): readonly PeerId[] {
    const { configuration, id, log, limits } = this.#state;
    return newVoters(configuration, change).filter((peer) => {
      if (peer === id) return false;
      const progress = this.#replication.followers.get(peer);
      return (
        progress?.sending.mode !== 'replicate' ||
        log.commit - progress.match > limits.promotionLagEntriesMax
      );
    });
  }

  #appendUnlessSame(configuration: Configuration): void {
    const current = encodeConfiguration(this.#state.configuration);
    const isSame = Buffer.compare(current, encodeConfiguration(configuration)) === 0;
    if (!isSame) this.#append(configuration);
  }
}

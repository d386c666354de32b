/**
 * The peer's own client session. It retries a command until the outcome is known, and the session
 * ensures that it is applied only once.
 *
 * The session opens with the first command. If it is evicted, commands that were certainly not
 * applied continue in a new one. The rest end as `unknown`, because only the caller can decide
 * whether to repeat them.
 */
import type { Runtime } from '../base/runtime/index.ts';
import type { SubmitOutcome } from './peer-requests.ts';
import type { SessionCommand } from './sessions.ts';
import type { RefusalReason } from './types.ts';

export type ProposeOutcome =
  /** Applied, once, at this peer too; `answer` is the state machine's. */
  | { readonly kind: 'applied'; readonly answer: Uint8Array }
  /** Not applied, and never will be. */
  | { readonly kind: 'refused'; readonly reason: RefusalReason }
  /** Timed out: it may or may not be applied. */
  | { readonly kind: 'unknown' };

export interface ProposerSettings {
  /** Limit on commands in flight; must be below the answers that a session keeps. */
  readonly pendingMax: number;
  /** Delay before retrying after a temporary refusal. */
  readonly pauseMs: number;
  /** Timeout of one attempt. */
  readonly attemptMs: number;
}

type Submit = (
  command: SessionCommand,
  untilUs: number,
  done: (outcome: SubmitOutcome) => void,
) => void;

interface Pending {
  readonly bytes: Uint8Array;
  readonly untilUs: number;
  readonly done: (outcome: ProposeOutcome) => void;
  /** Its serial in the current session; 0 before that is open. */
  serial: number;
  /** Whether an attempt is in flight. */
  isOpen: boolean;
  /** Whether an earlier attempt may have reached a log. */
  mayBeApplied: boolean;
}

const NONCES_PER_LIFE = 2 ** 21;

export class Proposer {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #settings: ProposerSettings;
  readonly #submit: Submit;
  /** In the order of their serials. */
  readonly #pending = new Set<Pending>();
  #session: number | undefined;
  #isOpening = false;
  #lastSerial = 0;
  #nonce: number;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'random' | 'timers'>,
    settings: ProposerSettings,
    submit: Submit,
  ) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#submit = submit;
    this.#nonce = runtime.random.uint32() * NONCES_PER_LIFE;
  }

  propose(bytes: Uint8Array, timeoutMs: number, done: (outcome: ProposeOutcome) => void): void {
    if (this.#pending.size >= this.#settings.pendingMax) {
      this.#runtime.timers.defer(() => done({ kind: 'refused', reason: 'overloaded' }));
      return;
    }
    const untilUs = this.#runtime.clock.monotonicUs() + timeoutMs * 1000;
    const pending: Pending = {
      bytes,
      untilUs,
      done,
      serial: 0,
      isOpen: false,
      mayBeApplied: false,
    };
    this.#pending.add(pending);
    if (this.#session === undefined) this.#open();
    else this.#begin(pending);
  }

  #open(): void {
    if (this.#session !== undefined || this.#isOpening || this.#pending.size === 0) return;
    this.#isOpening = true;
    this.#nonce++;
    this.#submit({ kind: 'open', nonce: this.#nonce }, this.#attemptUntilUs(), (outcome) => {
      this.#isOpening = false;
      if (outcome.kind === 'answered' && outcome.answer.kind === 'opened') {
        this.#session = outcome.answer.session;
        this.#lastSerial = 0;
        for (const pending of [...this.#pending]) this.#begin(pending);
        return;
      }
      const reason = outcome.kind === 'refused' ? outcome.reason : 'noLeader';
      for (const pending of [...this.#pending]) {
        if (this.#isFinal(reason) || this.#isLate(pending)) this.#end(pending, reason);
      }
      this.#later(() => this.#open());
    });
  }

  #begin(pending: Pending): void {
    this.#lastSerial++;
    pending.serial = this.#lastSerial;
    this.#attempt(pending);
  }

  #attempt(pending: Pending): void {
    const session = this.#session;
    if (session === undefined || !this.#pending.has(pending)) return;
    const { serial, bytes, untilUs } = pending;
    const answeredThrough = this.#answeredThrough();
    const command = { kind: 'command', session, serial, answeredThrough, bytes } as const;
    const attemptUntilUs = Math.min(untilUs, this.#attemptUntilUs());
    pending.isOpen = true;
    this.#submit(command, attemptUntilUs, (outcome) => {
      if (!this.#pending.has(pending)) return;
      pending.isOpen = false;
      this.#answered(pending, outcome);
    });
  }

  #answered(pending: Pending, outcome: SubmitOutcome): void {
    switch (outcome.kind) {
      case 'answered':
        if (outcome.answer.kind === 'answered') {
          this.#pending.delete(pending);
          pending.done({ kind: 'applied', answer: outcome.answer.bytes });
        } else this.#reopen();
        break;
      case 'refused':
        if (this.#isFinal(outcome.reason) || this.#isLate(pending)) {
          this.#end(pending, outcome.reason);
        } else this.#later(() => this.#attempt(pending));
        break;
      case 'unknown':
        pending.mayBeApplied = true;
        if (this.#isLate(pending)) this.#end(pending, 'noLeader');
        else this.#attempt(pending);
        break;
    }
  }

  /** The session is gone, so the outcome of earlier attempts can no longer be learned. */
  #reopen(): void {
    this.#session = undefined;
    for (const pending of [...this.#pending]) {
      if (pending.mayBeApplied || pending.isOpen) this.#end(pending, 'noLeader');
    }
    // Wait first, so that clients of an overfull session table do not just evict each other.
    this.#later(() => this.#open());
  }

  /** Reports a refusal only if no attempt can have been applied. */
  #end(pending: Pending, reason: RefusalReason): void {
    this.#pending.delete(pending);
    const mayBeApplied = pending.mayBeApplied || pending.isOpen;
    pending.done(mayBeApplied ? { kind: 'unknown' } : { kind: 'refused', reason });
  }

  /** Refusals that are not retried: retrying cannot help, or would build up a queue. */
  #isFinal(reason: RefusalReason): boolean {
    return reason === 'tooLarge' || reason === 'overloaded' || reason === 'stopped';
  }

  #isLate({ untilUs }: Pending): boolean {
    return this.#runtime.clock.monotonicUs() >= untilUs;
  }

  #later(callback: () => void): void {
    this.#runtime.timers.after(this.#settings.pauseMs, callback);
  }

  #answeredThrough(): number {
    for (const { serial } of this.#pending) return serial - 1;
    return this.#lastSerial;
  }

  #attemptUntilUs(): number {
    return this.#runtime.clock.monotonicUs() + this.#settings.attemptMs * 1000;
  }
}

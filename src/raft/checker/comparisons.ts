/**
 * Tracks, per term, how far each follower has verified its log against the leader's. It must not
 * acknowledge or commit beyond that.
 *
 * This is derived from the messages that a peer received and its resulting log, not from its
 * responses.
 */
import type { RaftCore } from '../core.ts';
import type { RaftLog } from '../log.ts';
import type { Message, PeerId } from '../types.ts';

export class Comparisons {
  /** By peer and term. */
  readonly #through = new Map<string, number>();

  /** Call after a peer has handled a message. */
  took(id: PeerId, { term, log }: RaftCore, message: Message): void {
    if (message.term !== term) return;
    if (message.kind === 'append') {
      const { previousIndex, previousTerm, entries } = message;
      const last = entries.at(-1) ?? { index: previousIndex, term: previousTerm };
      const isEqual =
        agrees(log, previousIndex, previousTerm) && agrees(log, last.index, last.term);
      if (isEqual) this.#raise(id, term, last.index);
    } else if (message.kind === 'snapshotChunk') {
      const { snapshot } = message;
      if (agrees(log, snapshot.index, snapshot.term)) this.#raise(id, term, snapshot.index);
    }
  }

  /** The last index that `id` has verified against the leader of `term`; 0 if none. */
  through(id: PeerId, term: number): number {
    return this.#through.get(`${id} ${term}`) ?? 0;
  }

  #raise(id: PeerId, term: number, index: number): void {
    if (index > this.through(id, term)) this.#through.set(`${id} ${term}`, index);
  }
}

/** A compacted prefix is committed, so it matches every leader's log. */
function agrees(log: RaftLog, index: number, term: number): boolean {
  const has = log.termAt(index);
  return has === undefined ? index <= log.base.index : has === term;
}

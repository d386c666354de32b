/** The hot keys from each node's latest report. */
import type { ToldKey, HotKeysCall, NodeId } from '../../model/index.ts';
import { LastTold } from './last-told.ts';

/** Nodes report hot keys about once per second. */
const KEPT_MS = 5000;
const NONE: readonly ToldKey[] = [];

export class HotKeyReports {
  readonly #told = new LastTold<readonly ToldKey[]>(KEPT_MS);

  take({ id, keys }: HotKeysCall, nowUs: number): void {
    this.#told.take(id, keys, nowUs);
  }

  of(node: NodeId, nowUs: number): readonly ToldKey[] {
    return this.#told.of(node, nowUs) ?? NONE;
  }

  forget(node: NodeId): void {
    this.#told.forget(node);
  }
}

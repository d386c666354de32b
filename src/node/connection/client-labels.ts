/** What a client calls itself. The memory of these strings counts as its input. */
import { BACKGROUND_LIBRARY } from '../../model/index.ts';

/** The memory overhead of a tracking prefix. */
const PREFIX_BYTES = 50;

export class ClientLabels {
  name = '';
  libraryName = '';
  libraryVersion = '';
  #prefixBytes = 0;

  /** Counts the client's tracking prefixes too, in place of any earlier ones. */
  countPrefixes(prefixes: readonly string[]): void {
    this.#prefixBytes = prefixes.reduce((sum, prefix) => sum + PREFIX_BYTES + prefix.length, 0);
  }

  /** Whether it uses only the quota that its tenant's other clients leave. */
  get isBackground(): boolean {
    return this.libraryName === BACKGROUND_LIBRARY;
  }

  get bytes(): number {
    const { name, libraryName, libraryVersion } = this;
    return name.length + libraryName.length + libraryVersion.length + this.#prefixBytes;
  }
}

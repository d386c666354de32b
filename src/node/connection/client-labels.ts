/** What a client calls itself. The memory of these strings counts as its input. */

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

  get bytes(): number {
    const { name, libraryName, libraryVersion } = this;
    return name.length + libraryName.length + libraryVersion.length + this.#prefixBytes;
  }
}

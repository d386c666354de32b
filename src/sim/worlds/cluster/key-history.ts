/**
 * Checks the history of reads and writes of one key.
 *
 * A key has a single writer, which writes distinct values sequentially, so each read identifies the
 * write that it saw. Guarantee: a read sees the last write acknowledged before the read began, or a
 * later one. Otherwise acknowledged writes were lost, and the system must have allowed each loss.
 *
 * A write with an unknown outcome may take effect at any later time. It must therefore be the last
 * write of its key, and the client continues with another key.
 *
 * Nothing expires or is evicted in these worlds, so a miss is an ordinary value: the one before the
 * first write and after a deletion.
 */

export interface KeyWrite {
  /** Undefined for a deletion. */
  readonly value: string | undefined;
  readonly calledAtUs: number;
  /** Undefined unless the write was acknowledged. */
  returnedAtUs: number | undefined;
  /** Definitely not executed. */
  isRefused: boolean;
}

export interface KeyRead {
  readonly calledAtUs: number;
  readonly returnedAtUs: number;
  readonly value: string | undefined;
}

export interface KeyFault {
  readonly kind: 'lost' | 'unknown-value';
  readonly sentence: string;
}

/**
 * @param whyKept why this read must see this write, or undefined if the loss was allowed
 * @returns the first violation, or undefined if there is none
 */
export function checkKey<Write extends KeyWrite>(
  key: string,
  writes: readonly Write[],
  reads: readonly KeyRead[],
  whyKept: (write: Write, read: KeyRead) => string | undefined,
): KeyFault | undefined {
  const unrefused = writes.filter(({ isRefused }) => !isRefused);
  for (const read of reads) {
    const seen = latestMatch(unrefused, read);
    if (seen === undefined) {
      const sentence = `${key} was read as ${shown(read.value)}, which was never written`;
      return { kind: 'unknown-value', sentence };
    }
    for (const write of unrefused.slice(seen + 1)) {
      if (write.returnedAtUs === undefined || write.returnedAtUs >= read.calledAtUs) continue;
      const why = whyKept(write, read);
      if (why === undefined) continue;
      const sentence =
        `${key} was read as ${shown(read.value)} at ${ms(read.returnedAtUs)}, though ` +
        `${shown(write.value)} had been acknowledged at ${ms(write.returnedAtUs)}: ${why}`;
      return { kind: 'lost', sentence };
    }
  }
  return undefined;
}

/** The index of the last write that explains the read, or -1 if it saw the initial state. */
function latestMatch(writes: readonly KeyWrite[], read: KeyRead): number | undefined {
  for (let index = writes.length - 1; index >= 0; index--) {
    const { value, calledAtUs } = writes[index];
    if (value === read.value && calledAtUs <= read.returnedAtUs) return index;
  }
  return read.value === undefined ? -1 : undefined;
}

function shown(value: string | undefined): string {
  return value === undefined ? 'missing' : `'${value.slice(0, 40)}'`;
}

function ms(us: number): string {
  return `${(us / 1000).toFixed(1)} ms`;
}

/**
 * Checks that a namespace's history is serializable: each request took effect at one moment between
 * its call and its reply, and keys were evicted only between requests.
 *
 * The model knows the number of elements of a few keys. Every command on them returns a number that
 * follows from it. The search for an order is the simulator's linearizability checker.
 */
import type { Model, Operation } from '../../../src/sim/checkers/linearizability-model.ts';
import { checkLinearizable } from '../../../src/sim/checkers/linearizability.ts';

/** One command of a request. */
export type Part =
  /** Returns the new length. */
  | { readonly kind: 'push'; readonly key: string; readonly count: number }
  /** Returns `count`. */
  | { readonly kind: 'add'; readonly key: string; readonly count: number }
  /** Returns how many it removed. */
  | { readonly kind: 'trim'; readonly key: string; readonly count: number }
  | { readonly kind: 'length' | 'cardinality'; readonly key: string }
  /** Writes keys that the model does not know, and so fills the memory. */
  | { readonly kind: 'ballast'; readonly count: number }
  /** `DBSIZE`. Only for a request that adds nothing, and so must evict nothing. */
  | { readonly kind: 'keys' }
  | { readonly kind: 'flush' };

export type Entry = Operation<readonly Part[], readonly string[]>;
type Sizes = Readonly<Record<string, number>>;

const isRead = ({ kind }: Part): boolean =>
  kind === 'length' || kind === 'cardinality' || kind === 'keys';

/** The state after the request; undefined if it cannot have given these replies. */
function apply(before: Sizes, parts: readonly Part[], replies: readonly string[] | undefined) {
  let sizes = { ...before };
  let otherKeys: number | undefined;
  for (const [at, part] of parts.entries()) {
    const size = 'key' in part ? (sizes[part.key] ?? 0) : 0;
    let expected: number | string = size;
    if (part.kind === 'push') expected = sizes[part.key] = size + part.count;
    else if (part.kind === 'add') sizes[part.key] = size + (expected = part.count);
    else if (part.kind === 'trim') sizes[part.key] = size - (expected = Math.min(size, part.count));
    else if (part.kind === 'ballast') expected = 'OK';
    else if (part.kind === 'flush') [expected, sizes] = ['OK', {}];
    else if (part.kind === 'keys') {
      const known = Object.values(sizes).filter((each) => each > 0).length;
      otherKeys ??= Number(replies?.[at]) - known;
      expected = otherKeys + known;
    }
    if (replies !== undefined && replies[at] !== `${expected}`) return undefined;
  }
  return sizes;
}

/** Every state that eviction of the request's keys can leave. */
function afterEviction(sizes: Sizes, parts: readonly Part[]): Sizes[] {
  const keys = new Set(parts.flatMap((part) => ('key' in part ? [part.key] : [])));
  return [...keys].reduce<Sizes[]>(
    (states, key) => states.flatMap((state) => [state, { ...state, [key]: 0 }]),
    [sizes],
  );
}

const modelOf = (evicts: boolean): Model<Sizes, readonly Part[], readonly string[]> => ({
  initial: {},
  step: (sizes, parts, replies) =>
    (evicts ? afterEviction(sizes, parts) : [sizes])
      .map((state) => apply(state, parts, replies))
      .filter((state) => state !== undefined),
  isReadOnly: (parts) => !evicts && parts.every(isRead),
  ignoresState: () => false,
  stateKey: (sizes) => JSON.stringify(Object.entries(sizes).sort(([a], [b]) => a.localeCompare(b))),
  describeInput: (parts) => JSON.stringify(parts),
  describeOutput: (_parts, replies) => replies.join(),
  describeState: (sizes) => JSON.stringify(sizes),
});

const isWrite = ({ input }: Entry): boolean => !input.every(isRead);

/**
 * What a namespace's history says after its primary has crashed, if writes wait for a replica. A
 * read does not wait, and may have seen a write that was then lost. So its reply counts only if a
 * later write was acknowledged before the crash.
 */
export function acrossCrash(history: readonly Entry[], crashMs: number): Entry[] {
  const writes = history.filter((it) => isWrite(it) && (it.returned?.at ?? Infinity) <= crashMs);
  const confirmedMs = Math.max(...writes.map(({ calledAt }) => calledAt));
  return history.filter(
    (it) => isWrite(it) || it.calledAt > crashMs || (it.returned?.at ?? Infinity) < confirmedMs,
  );
}

/**
 * Describes the violation; undefined if there is none.
 *
 * @param history keyed by namespace, without the requests that were refused whole
 */
export function violationIn(history: readonly Entry[], evicts: boolean): string | undefined {
  const check = (entries: readonly Entry[]) => checkLinearizable(entries, modelOf(evicts));
  const result = check(history);
  if (result.verdict === 'linearizable') return undefined;
  if (result.verdict === 'unknown') return `${result.key}: the search was too long`;
  const lines = result.operations.map(({ client, input, calledAt, returned }) => {
    const parts = [...new Set(input.map((part) => Object.values(part).join(' ')))];
    const replies = returned?.output.join().slice(0, 60);
    return `${calledAt} to ${returned?.at} ms, ${client}: ${parts.join(', ')} -> ${replies}`;
  });
  return [`${result.key} is not serializable:`, ...lines].join('\n');
}

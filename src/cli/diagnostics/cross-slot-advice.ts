/** What `doctor` says about the requests that nodes and proxies refused with `CROSSSLOT`. */
import { few, plural } from '../../model/few.ts';
import type { CrossSlotCount } from '../../model/index.ts';

/** Older errors are taken to be fixed. */
const RECENT_MS = 3_600_000;

const spaceOf = ({ tenant, namespace }: CrossSlotCount): string => `${tenant}/${namespace}`;
const totalOf = (counts: readonly CrossSlotCount[]): number =>
  counts.reduce((sum, { count }) => sum + count, 0);

/** The groups with the most requests come first. */
function grouped(counts: readonly CrossSlotCount[], nameOf: (count: CrossSlotCount) => string) {
  return [...Map.groupBy(counts, nameOf)].toSorted(
    ([, one], [, other]) => totalOf(other) - totalOf(one),
  );
}

/** Undefined: there were none in the last hour. */
export function crossSlotAdvice(
  counts: readonly CrossSlotCount[],
  nowMs: number,
): { readonly finding: string; readonly remedy: string } | undefined {
  const spaces = grouped(
    counts.filter(({ lastMs }) => nowMs - lastMs < RECENT_MS),
    spaceOf,
  );
  if (spaces.length === 0) return undefined;
  const findings = spaces.map(([space, own]) => {
    const commands = grouped(own, ({ command }) => command.toUpperCase());
    const listed = few(commands.map(([name, its]) => `${name} ${totalOf(its)}`));
    return `${plural(totalOf(own), 'CROSSSLOT error')} in ${space} (${listed})`;
  });
  const batching = spaces.filter(([, own]) => own.some(({ isBatch }) => isBatch));
  const other = spaces.flatMap(([, own]) => own).find(({ isBatch }) => !isBatch);
  const remedies = [
    batching.length > 0 &&
      'For transactions that only set or delete keys, start the proxies with ' +
        `--split-batches ${batching.map(([space]) => space).join(',')}.`,
    other !== undefined &&
      'Give related keys a common hash tag, or move the application to a one-shard namespace: ' +
        `cachectl namespace create ${other.tenant} NAME --one-shard`,
  ];
  return { finding: few(findings), remedy: remedies.filter(Boolean).join(' ') };
}

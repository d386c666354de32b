/**
 * Finds a seed from 1 to `max` that catches an injected bug, and tries `hint` first. A change in timing
 * can make a hint stale. That costs minutes and fails nothing, so the seed that replaces it is printed.
 */
export function findSeed(
  bug: string,
  hint: number,
  max: number,
  catches: (seed: number) => boolean,
): number | undefined {
  if (catches(hint)) return hint;
  for (let seed = 1; seed <= max; seed += 1) {
    if (seed === hint || !catches(seed)) continue;
    process.stderr.write(`To skip this search, set '${bug}': ${seed} in CAUGHT_BY.\n`);
    return seed;
  }
  return undefined;
}

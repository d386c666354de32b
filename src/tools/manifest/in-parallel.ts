/** As many calls as the meta leader puts into one commit. */
const IN_FLIGHT_MAX = 64;

/** After the first failure it starts nothing more, waits for running work, and then throws. */
export async function inParallel<T>(
  items: readonly T[],
  work: (item: T) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < items.length && failures.length === 0) {
      await work(items[next++]).catch((error: unknown) => failures.push(error));
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT_MAX }, worker));
  if (failures.length > 0) throw failures[0];
}

/** Compares a source with a target by value, in both directions. It writes to neither. */
import { ReplyError } from '../../base/resp/index.ts';
import type { Source } from './contracts.ts';
import { librariesOf, libraryName, sleep } from './servers/index.ts';
import { Comparer, type Difference } from './sinks/index.ts';
import { NO_DATABASE, type Tally } from './tally.ts';
import type { Target } from './target.ts';

/** A live copy lags, so a key of a server differs only if it still does after each of these pauses. */
const RECHECK_PAUSES_MS = [100, 400, 1500];
const RECHECKED_MAX = 100_000;

export async function verify(
  source: Source,
  target: Target,
  tally: Tally,
  stop: AbortSignal,
): Promise<void> {
  const { server } = target;
  const comparer = new Comparer(server, tally, source.deadlineErrorMs);
  const report = ({ reason, database, key }: Difference): void =>
    tally.differences.add(reason, database, key);
  let suspects: Difference[] = [];
  const suspect = (comparer.onDifference = (difference) => {
    if (source.readAgain === undefined || suspects.length >= RECHECKED_MAX) report(difference);
    else suspects.push({ ...difference, key: Buffer.from(difference.key) });
  });
  const changed = server.changes.watch();
  for await (const _ of source.read(comparer)) {
    await comparer.flush();
    await target.check();
    stop.throwIfAborted();
  }
  tally.isUpdating = true;
  // A failover of the target can have lost keys that were already compared.
  const slots = changed();
  for await (const _ of slots === undefined ? [] : source.read(comparer, slots)) {
    await comparer.flush();
    await target.check();
    stop.throwIfAborted();
  }
  for await (const { database, keys } of target.surplus(source)) {
    for (const key of keys) suspect({ reason: 'only on the target', database, key });
    stop.throwIfAborted();
  }
  for (const pauseMs of RECHECK_PAUSES_MS) {
    if (suspects.length === 0) break;
    await sleep(server.endpoint.runtime, pauseMs);
    const byDatabase = Map.groupBy(suspects, ({ database }) => database);
    suspects = [];
    for (const [database, differences] of byDatabase) {
      const keys = differences.map(({ key }) => key);
      await source.readAgain?.(comparer, database, keys);
    }
    await comparer.flush();
  }
  for (const difference of suspects) report(difference);
  await compareLibraries(source, target, tally);
}

async function compareLibraries(source: Source, { server }: Target, tally: Tally): Promise<void> {
  const expected = await source.libraries();
  if (expected.length === 0) return;
  const found = await librariesOf(server);
  if (found instanceof ReplyError) throw server.errorOf(found);
  tally.libraries = expected.length;
  for (const code of expected) {
    if (found.some((other) => other.equals(code))) continue;
    const name = Buffer.from(libraryName(code), 'latin1');
    tally.differences.add('function library is missing or different', NO_DATABASE, name);
  }
}

/** One-time copies: to a server, and to an RDB file. */
import { CachectlError } from '../../model/index.ts';
import type { RdbFileWriter } from '../../base/rdb/index.ts';
import type { Source } from './contracts.ts';
import { OutdatedKeys } from './outdated.ts';
import { Overwrites } from './overwrites.ts';
import type { SlotSet } from './servers/index.ts';
import { FileSink, ServerWriter } from './sinks/index.ts';
import { ServerSource } from './sources/index.ts';
import type { Tally } from './tally.ts';
import type { Target } from './target.ts';

const PASSES_MAX = 8;

/**
 * Copies every key, and keeps other keys of the target. A failover of the target can lose acknowledged
 * writes, so the slots whose primary changed or failed are copied again.
 */
export async function copyToServer(
  source: Source,
  target: Target,
  tally: Tally,
  stop: AbortSignal,
): Promise<void> {
  const writer = new ServerWriter(target.server, tally, {
    keepsExpired: source instanceof ServerSource,
  });
  const changed = target.server.changes.watch();
  const overwrites = new Overwrites(source, tally);
  await overwrites.survey(target, false, stop);
  const outdated = new OutdatedKeys(target.server, tally);
  outdated.watch();
  let slots: SlotSet | undefined;
  for (let pass = 1; pass <= PASSES_MAX; pass++) {
    await writer.putLibraries(await source.libraries());
    const { expired } = tally;
    for await (const _ of source.read(overwrites.guard(writer), slots)) {
      await writer.flush();
      await outdated.check();
      await target.check();
      stop.throwIfAborted();
    }
    await target.checkWritten(source);
    if (pass > 1) tally.expired = expired;
    slots = changed();
    if (slots === undefined) return;
    tally.isUpdating = true;
  }
  const message = `${target.server.name} had a failover during each of ${PASSES_MAX} passes, so keys may be missing`;
  throw new CachectlError('ERR_CACHECTL_FAILED', message, {
    hint: 'Compare with --verify, or run the command again once the cluster is stable.',
  });
}

export async function copyToFile(
  source: Source,
  writer: RdbFileWriter,
  tally: Tally,
  stop: AbortSignal,
): Promise<void> {
  for (const code of await source.libraries()) {
    writer.library(code);
    tally.libraries++;
  }
  for await (const _ of source.read(new FileSink(writer, tally, source.selection)))
    stop.throwIfAborted();
  writer.finish();
}

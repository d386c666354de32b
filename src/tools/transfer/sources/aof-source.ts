/**
 * An append-only file. Its commands depend on each other and can span hash slots, so they are
 * replayed into a scratch node, which is then read like any server. This takes as much memory as
 * the data.
 */
import { CachectlError, LIVE_SETTINGS } from '../../../model/index.ts';
import type { LocalRuntime } from '../../../memory/local-node.ts';
import { isRdbFile } from '../../../base/rdb/index.ts';
import { encodeRequest, ReplyError } from '../../../base/resp/index.ts';
import type { Sink, Source } from '../contracts.ts';
import { Selection } from '../selection.ts';
import { ServerLink, type Server } from '../servers/index.ts';
import { ServerWriter } from '../sinks/index.ts';
import { keyText, NO_DATABASE, Tally } from '../tally.ts';
import { aofCommands, isAofStart } from './aof-commands.ts';
import { requestFor } from './aof-requests.ts';
import { RdbSource, type NamedFile } from './rdb-source.ts';
import { startScratchNode } from './scratch-node.ts';
import { ServerSource } from './server-source.ts';

/** The scratch node's clock is frozen here: no key may expire before a later command renews it. */
const FROZEN_MS = 1_000_000;
/** An earlier expiry time (before 2001) is from a relative TTL, and counts from the frozen time. */
const ABSOLUTE_MS_MIN = 1e12;
const KEY_BYTES_MAX = LIVE_SETTINGS['max-key-size'].range?.max ?? Infinity;
const BATCH_COMMANDS = 1024;
const BATCH_BYTES = 1024 * 1024;

/** Opens an RDB file, or the parts of an AOF in their order. */
export async function openFiles(
  runtime: LocalRuntime,
  files: readonly NamedFile[],
  tally: Tally,
  stack: DisposableStack,
  selection = Selection.ALL,
): Promise<Source> {
  const [first] = files;
  const base = isRdbFile(first) ? new RdbSource(runtime.clock, first, selection) : undefined;
  const parts = files
    .map((file) => ({ file, start: file === first ? (base?.end ?? 0) : 0 }))
    .filter(({ file, start }) => start < file.size);
  if (base !== undefined && parts.length === 0) return base;
  if (files.length === 1 && !isAofStart(first.read(parts[0].start, 1).at(0))) {
    if (base === undefined) throw notSupported(first);
    const rest = {
      size: first.size - base.end,
      read: (at: number, length: number) => first.read(base.end + at, length),
    };
    if (isRdbFile(rest)) {
      tally.skipped.add(
        'another RDB file follows the first: import each by itself',
        NO_DATABASE,
        Buffer.from(first.name),
      );
    }
    tally.warnings.add(`${first.name}: ignored ${first.size - base.end} bytes after the RDB data`);
    return base;
  }
  const frozen = { ...runtime.clock, wallUs: () => FROZEN_MS * 1000 };
  const node = await startScratchNode({ ...runtime, clock: frozen }, stack);
  // A command can derive a selected key from any other, so all keys are replayed.
  const whole =
    base &&
    (selection === Selection.ALL ? base : new RdbSource(runtime.clock, first, Selection.ALL));
  if (whole !== undefined) await loadBase(whole, node, tally, selection);
  for (const { file, start } of parts) {
    const cut = await replay(node, file, start, tally, selection);
    if (cut === undefined) continue;
    const message = `ends within a command or transaction, which starts at byte ${cut}`;
    if (file !== parts.at(-1)?.file) {
      throw new CachectlError(
        'ERR_CACHECTL_FAILED',
        `${file.name}: the file is truncated: it ${message}`,
      );
    }
    tally.skipped.add(`truncated: the file ${message}`, NO_DATABASE, Buffer.from(file.name));
  }
  return replayed(first.name, await ServerSource.open(node, tally, selection), tally, runtime);
}

function notSupported(file: NamedFile): CachectlError {
  const isGzip = file.read(0, 2).equals(Buffer.of(0x1f, 0x8b));
  return new CachectlError(
    'ERR_CACHECTL_FAILED',
    `${file.name} is neither an RDB file nor an AOF`,
    {
      hint: isGzip
        ? 'It is compressed: run gunzip first.'
        : 'Save one with: redis-cli --rdb dump.rdb',
    },
  );
}

async function loadBase(
  base: RdbSource,
  node: Server,
  tally: Tally,
  selection: Selection,
): Promise<void> {
  const own = Object.assign(new Tally(), { skipped: tally.skipped });
  const writer = new ServerWriter(node, own, { keepsExpired: true });
  const sink = putBy(writer, (entry) => {
    // Do not report an unselected key as skipped.
    const isRefused = entry.type === 'unsupported' || entry.keyBytes().length > KEY_BYTES_MAX;
    if (!isRefused || selection.has(entry.database, entry.keyBytes())) writer.put(entry);
  });
  for await (const _ of base.read(sink)) await writer.flush();
  await writer.putLibraries(await base.libraries());
}

/** Returns where the incomplete end of the file starts, if it has one. */
async function replay(
  node: Server,
  file: NamedFile,
  start: number,
  tally: Tally,
  selection: Selection,
): Promise<number | undefined> {
  const link = await node.dial(node.primaries[0]);
  if (!(link instanceof ServerLink)) throw node.errorOf(link);
  const commands = aofCommands(file, start);
  let database = 0;
  for (let batch: Buffer[][] = []; ;) {
    const { done, value } = commands.next();
    if (!done) {
      encodeRequest(link.out, requestFor(value));
      if (batch.push(value) < BATCH_COMMANDS && link.out.length < BATCH_BYTES) continue;
    }
    const replies = batch.length === 0 ? [] : await link.exchange(batch.length);
    for (const [at, reply] of replies.entries()) {
      const [name, key = name] = batch[at];
      const isSelect = name.length === 6 && name.toString('latin1').toUpperCase() === 'SELECT';
      if (!(reply instanceof ReplyError)) {
        if (isSelect) database = Number(key.toString('latin1'));
        continue;
      }
      const message = `${keyText(name).toUpperCase()} failed: ${reply.text.replace(/, with args .*/s, '')}`;
      if (isSelect || reply.code === 'OOM' || reply === link.failure) {
        throw new CachectlError('ERR_CACHECTL_FAILED', `${file.name}: ${message}`);
      }
      if (key !== name && !selection.has(database, key)) continue;
      tally.skipped.add(`the AOF command ${message}`, database, Buffer.from(key));
    }
    if (done) return value;
    batch = [];
  }
}

/** The sink, with `put` replaced. */
function putBy(sink: Sink, put: Sink['put']): Sink {
  return {
    put,
    remove: (database, key) => sink.remove(database, key),
    backPressure: () => sink.backPressure(),
    flush: () => sink.flush(),
  };
}

/** The replayed data, without keys for which a command failed: their values would be wrong. */
function replayed(name: string, node: ServerSource, tally: Tally, { clock }: LocalRuntime): Source {
  const shiftMs = Math.floor(clock.wallUs() / 1000) - FROZEN_MS;
  const adapt = (sink: Sink): Sink =>
    putBy(sink, (entry) => {
      if (tally.skipped.has(entry.database, entry.keyBytes())) return;
      if (entry.deadlineMs !== 0 && entry.deadlineMs < ABSOLUTE_MS_MIN) entry.deadlineMs += shiftMs;
      sink.put(entry);
    });
  return {
    name,
    selection: node.selection,
    keys: node.keys,
    otherDatabases: node.otherDatabases,
    deadlineErrorMs: 0,
    countSelected: () => node.countSelected(),
    covers: (database) => node.covers(database),
    read: (sink, slots) => node.read(adapt(sink), slots),
    lacks: (database, keys) => node.lacks(database, keys),
    libraries: () => node.libraries(),
  };
}

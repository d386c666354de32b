/**
 * `import` and `export` against real servers: source kinds × restrictions × one event × copy,
 * `--live` or `--verify`. In every cell:
 *
 * - the exit code is 0 only if the target has the source's keys, and is 0 if nothing interfered;
 * - the transfer leaves the source as it was;
 * - no key loses its last copy, unless the application has deleted it.
 *
 * `npm test` runs a seeded sample with every value of each dimension; the campaign runs all cells.
 * Cells with Redis 6.2 need the path of its `redis-server` in `CACHECTL_TEST_REDIS_62`.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { describe, expect, test } from 'vitest';
import { until } from '../../../harness/until.ts';
import { IS_CAMPAIGN } from '../../../harness/effort.ts';
import { redisServerIsMissing } from '../../../harness/redis-server.ts';
import { startCachectl } from '../../../harness/cachectl.ts';
import {
  eventOf,
  EVENTS,
  RESTRICTIONS,
  type EventName,
  type RestrictionName,
} from './conditions.ts';
import { SOURCES, type Deployment, type SourceKind } from './deployments.ts';
import { keyOf, KEYS, pages, range, writeOf, type Contents, type Store } from './store.ts';

const MODES = ['copy', 'live', 'verify'] as const;
const SEED = process.env['CACHECTL_TEST_SEED'] ?? '1';
const OLD_REDIS = process.env['CACHECTL_TEST_REDIS_62'];

interface Cell {
  readonly kind: SourceKind;
  readonly restriction: RestrictionName;
  readonly event: EventName;
  readonly mode: (typeof MODES)[number];
}

const namesIn = <Name extends string>(table: Record<Name, unknown>): Name[] =>
  Object.keys(table).filter((name): name is Name => name in table);

const titleOf = ({ kind, restriction, event, mode }: Cell): string =>
  `${mode} from ${kind} with ${restriction}, during ${event}`;

const rankOf = (cell: Cell, salt: string): number =>
  createHash('sha1')
    .update(`${SEED} ${salt} ${titleOf(cell)}`)
    .digest()
    .readUInt32LE();

function allCells(): Cell[] {
  if (OLD_REDIS === undefined) {
    process.stderr.write(
      'CACHECTL_TEST_REDIS_62 is not set: transfers with Redis 6.2 are skipped\n',
    );
  }
  const restrictions = namesIn(RESTRICTIONS).filter(
    (it) => it !== 'Redis 6.2' || OLD_REDIS !== undefined,
  );
  return namesIn(EVENTS).flatMap((event) =>
    (eventOf(event).kinds ?? namesIn(SOURCES)).flatMap((kind) =>
      restrictions.flatMap((restriction) =>
        MODES.map((mode) => ({ kind, restriction, event, mode })),
      ),
    ),
  );
}

/** Covers every event with `--live`, the only mode that deletes, and every other value once. */
function sampleOf(cells: readonly Cell[]): Cell[] {
  const traitsOf = ({ kind, restriction, event, mode }: Cell): string[] =>
    mode === 'live' ? [kind, restriction, event] : [`${mode} ${eventOf(event).isHarmless}`];
  const ordered = cells.toSorted((one, other) => rankOf(one, 'order') - rankOf(other, 'order'));
  const covered = new Set<string>();
  const chosen: Cell[] = [];
  for (const gain of [3, 2, 1]) {
    for (const cell of ordered) {
      // A cluster of processes takes as long as five other cells.
      if (cell.kind === 'cachectl cluster' && eventOf(cell.event).kinds === undefined) continue;
      if (cell.kind === 'cachectl cluster' && (cell.mode !== 'live' || isRefused(cell))) continue;
      if (traitsOf(cell).filter((trait) => !covered.has(trait)).length < gain) continue;
      for (const trait of traitsOf(cell)) covered.add(trait);
      chosen.push(cell);
    }
  }
  return chosen;
}

/** Whether the target cannot take the source's values. */
const isRefused = ({ kind, restriction, mode }: Cell): boolean =>
  kind.startsWith('cachectl') &&
  mode !== 'verify' &&
  ['blocked commands', 'Redis 6.2'].includes(restriction);

async function fill(store: Store, databases: readonly number[], withPages: boolean): Promise<void> {
  await store.write(range(KEYS).map((index) => writeOf(index, 'old')));
  if (databases.includes(1))
    await store.write(
      range(50).map((index) => writeOf(index, 'other')),
      1,
    );
  for (const page of withPages ? pages() : []) await store.write([page]);
}

/** The names of the keys in `expected` that `found` lacks, or has with another value. */
const differing = (expected: Contents, found: Contents): string[] =>
  [...expected].filter(([name, value]) => found.get(name) !== value).map(([name]) => name);

/** A connection that receives every command which the server executes. */
async function monitorOf(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  socket.write('MONITOR\r\n');
  await once(socket, 'data', { signal: AbortSignal.timeout(60_000) });
  return socket;
}

/** Runs the transfer, and suspends it for the event: during its scan, or once it is in sync. */
async function transfer(cell: Cell, deployment: Deployment, happen: () => Promise<void>) {
  await using stack = new AsyncDisposableStack();
  const { read, redis, command, variables } = deployment;
  const waitsForSync = cell.mode === 'live' && rankOf(cell, 'moment') % 3 !== 0;
  const monitors = await Promise.all((waitsForSync ? [] : read.ports).map(monitorOf));
  const unmonitor = (): void => {
    for (const monitor of monitors.splice(0)) monitor.destroy();
  };
  stack.defer(unmonitor);
  const url = await RESTRICTIONS[cell.restriction](deployment, stack);
  const flags = cell.mode === 'copy' ? [] : [`--${cell.mode}`];
  // The cutover waits this long for a stalled replica.
  const timeout = cell.event === 'a stalled replica' ? '3s' : '1m';
  const running = stack.use(
    startCachectl([command, url, '--yes', '--timeout', timeout, ...flags], variables),
  );
  let isScanning = false;
  for (const monitor of monitors) {
    monitor.on('data', (chunk) => {
      if (!chunk.includes('"SCAN"') || isScanning) return;
      isScanning = running.process.kill('SIGSTOP');
      unmonitor();
    });
  }
  const isSettled = (): boolean =>
    running.log.includes('In sync') || running.process.exitCode !== null;
  await until('it is time for the event', () => isScanning || isSettled());
  running.process.kill('SIGSTOP');
  await until('all servers have loaded', () => redis.everywhere('DBSIZE'));
  expect(await deployment.source.field('evicted_keys')).toBe(0);
  await happen();
  running.process.kill('SIGCONT');
  if (cell.mode === 'live') {
    await until('it is in sync', isSettled);
    running.process.kill('SIGINT');
  }
  return await running.ended();
}

async function runCell(cell: Cell): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const { restriction, mode } = cell;
  const event = eventOf(cell.event);
  const program = restriction === 'Redis 6.2' ? (OLD_REDIS ?? '') : 'redis-server';
  const deployment = await SOURCES[cell.kind](stack, program);
  const { source, target } = deployment;
  const withPages = restriction === 'near maxmemory';
  await fill(source, source.databases, withPages);
  // An export is a rollback to a server that already has the data.
  if (mode === 'verify' || deployment.command === 'export')
    await fill(target, source.databases, withPages);
  const isPlanted = mode === 'verify' && rankOf(cell, 'plant') % 2 === 0;
  if (isPlanted)
    await target.write([
      ['DEL', keyOf(1000)],
      ['DEL', keyOf(1010)],
    ]);
  await deployment.begin?.();
  await deployment.settle?.();
  await event.prepare?.(deployment);
  const atStart = await source.contents();
  const existing = await target.contents();
  let [afterEvent, copied, evicted] = [atStart, existing, 0];

  const { exit, output } = await transfer(cell, deployment, async () => {
    expect(differing(atStart, await source.contents()), 'the source before the event').toEqual([]);
    copied = await target.contents();
    await event.happen(deployment);
    afterEvent = await until('the source answers', () => source.contents());
    evicted = await source.field('evicted_keys');
  });

  const [left, found] = [await source.contents(), await target.contents()];
  expect([differing(afterEvent, left), left.size], output).toEqual([[], afterEvent.size]);
  expect(await source.field('evicted_keys'), output).toBe(evicted);
  const deleted = new Set(event.deleted?.map((index) => `0 ${keyOf(index)}`));
  const isGone = (name: string): boolean =>
    !left.has(name) && !found.has(name) && !deleted.has(name);
  expect([...existing.keys(), ...copied.keys()].filter(isGone), output).toEqual([]);

  if (isRefused(cell) && event.isHarmless)
    expect([exit, output]).toEqual([1, expect.stringContaining('nothing was changed')]);
  else if (isPlanted) expect(exit, output).not.toBe(0);
  else if (event.isHarmless && mode !== 'verify') expect(exit, output).toBe(0);
  if (exit !== 0) {
    expect(output).not.toContain('no differences');
    return;
  }
  if (mode === 'live') {
    expect([differing(left, found), found.size], output).toEqual([[], left.size]);
  } else if (cell.event !== 'a flush of the target' || copied.size < atStart.size) {
    // A single pass is not a snapshot: it may have read keys before the event changed them.
    const unchanged = new Map([...left].filter(([name, value]) => atStart.get(name) === value));
    expect(differing(unchanged, found), output).toEqual([]);
  }
}

describe.skipIf(redisServerIsMissing())('a transfer @all', () => {
  const cells = IS_CAMPAIGN ? allCells() : sampleOf(allCells());
  for (const cell of cells) test.concurrent(titleOf(cell), () => runCell(cell));
});

/**
 * The table of fault kinds. The scenario schema, fault generation, injection and healing, and the
 * table in docs/simulator.md are all derived from its rows.
 *
 * To add a kind, write its row (see `kind.ts`) in `links.ts`, `processes.ts` or `disks.ts`, list it
 * here, and add it to the `kinds` of each world that must tolerate it. The tests in this folder run
 * each kind, and report any line that the docs lack.
 */
import { z } from 'zod';
import { invariant } from '../../base/runtime/index.ts';
import { bitRot, diskError, diskFull, diskStall, misdirectedWrite, phantomWrite } from './disks.ts';
import type { AnyRow } from './kind.ts';
import { cut, halfOpen, isolate, reset, slowLinks } from './links.ts';
import { clock, crash, pause, sleep, slow, starve, throttle, wipe } from './processes.ts';

const table = [
  ...[cut, isolate, slowLinks, reset, halfOpen],
  ...[crash, wipe, pause, sleep, slow, starve, throttle, clock],
  ...[diskError, diskFull, diskStall, bitRot, phantomWrite, misdirectedWrite],
] as const;
const [first, ...others] = table.map(({ schema }) => schema);
export const fault = z.discriminatedUnion('kind', [first, ...others]);

export type Fault = z.infer<typeof fault>;
export type FaultKind = Fault['kind'];

export const FAULTS: readonly AnyRow[] = table;
const rowByKind = new Map(FAULTS.map((row) => [row.kind, row]));

export function rowOf(kind: FaultKind): AnyRow {
  const row = rowByKind.get(kind);
  invariant(row !== undefined, `there is no fault ${kind}`);
  return row;
}

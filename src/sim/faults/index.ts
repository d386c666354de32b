/**
 * All kinds of faults, in one table. What scenario files may say, what is drawn, what is done and
 * undone, and the table in docs/simulator.md come from its rows.
 *
 * To add one: write its row (`kind.ts` says what that is) in `links.ts`, `processes.ts` or `disks.ts`,
 * list it here, and name it in the `kinds` of each world that promises to survive it. The tests beside
 * this file try each kind, and say which line the docs lack.
 *
 * Beside them: `fields.ts` and `disk-trouble.ts`.
 */
import { z } from 'zod';
import { invariant } from '../../base/runtime/index.ts';
import { bitRot, diskError, diskFull, diskStall, misdirectedWrite, phantomWrite } from './disks.ts';
import type { AnyRow } from './kind.ts';
import { cut, halfOpen, isolate, reset, slowLinks } from './links.ts';
import { clock, crash, pause, sleep, slow, starve, wipe } from './processes.ts';

const table = [
  ...[cut, isolate, slowLinks, reset, halfOpen],
  ...[crash, wipe, pause, sleep, slow, starve, clock],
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

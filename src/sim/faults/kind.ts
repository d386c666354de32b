/**
 * A kind of fault is one row: what it is, its fields, how it is drawn, and how it is done and undone.
 * The files beside this one have the rows, by what they hit; `index.ts` is the table of them all.
 */
import { z } from 'zod';
import type { Draws } from '../kernel/keyed-random.ts';
import type { Link, SimNetwork } from '../kernel/network.ts';
import type { SimProcess } from '../kernel/process.ts';
import type { DiskTrouble } from './disk-trouble.ts';
import { when } from './fields.ts';

/** How many faults one shape becomes at most. */
export const FAULTS_A_SHAPE_MAX = 32;

/** What is drawn for a fault of any kind, and whom there is to hit. */
export interface Drawing {
  readonly draws: Draws;
  readonly peers: ReadonlyArray<{ readonly name: string; readonly zone: string }>;
  readonly names: readonly string[];
  /** How long a fault lasts at most. */
  readonly lengthMsMax: number;
  readonly atMs: number;
  readonly forMs: number;
  /** A name, or a selector such as `@leader`. */
  readonly peer: string;
}

/** The fields of a fault of the row's kind, with a time where that is not the one that was drawn. */
type Own<Fields extends z.ZodRawShape> = z.infer<z.ZodObject<Fields>> & { readonly atMs?: number };

/** A fault of another kind, as `beside` of that one makes it. */
export interface Beside {
  readonly kind: string;
}

/** Whom a fault hits, looked up by its `links`, `peers` or `peer`. */
type Hit<Fields> = Fields extends { links: unknown }
  ? readonly Link[]
  : Fields extends { peers: unknown }
    ? readonly SimProcess[]
    : SimProcess;

/** What a fault is done with. What it lets happen later does not once the world is healed. */
export interface Means {
  readonly network: SimNetwork;
  /** Has the row's `heal` undo the fault. */
  readonly healAfter: (delayMs: number) => void;
  readonly cut: (links: readonly Link[], forMs: number) => void;
  /** Cuts all links of a process, or those that lead to it or away from it. */
  readonly isolate: (process: SimProcess, direction: Direction, forMs: number) => void;
  readonly restartAfter: (process: SimProcess, delayMs: number) => void;
  readonly diskOf: (process: SimProcess) => DiskTrouble;
}

/** Whether a process hears nothing, is heard by nobody, or both. */
export type Direction = 'both' | 'in' | 'out';

export interface Row<Kind extends string, Fields extends z.ZodRawShape> {
  readonly kind: Kind;
  /** One sentence, for the docs. */
  readonly about: string;
  readonly fields: Fields;
  /** Shapes that seeds draw alike often: each becomes one fault, or some that belong together. */
  readonly draw: ReadonlyArray<(drawing: Drawing) => ReadonlyArray<Own<Fields> | Beside>>;
  /**
   * Its faults are drawn apart from all others, and have ids from this one on. So seeds keep the
   * faults that they had before there was this kind: a new one has the next thousand that is free.
   */
  readonly firstId?: number;
  /** What fast-check draws, where not all that a field may hold is of use. */
  readonly usual?: { readonly [Name in keyof Fields]?: z.ZodType<z.infer<Fields[Name]>> };
  /** @returns what was done, in words; undefined where there was nothing to do it to */
  inject(fault: z.infer<z.ZodObject<Fields>>, hit: Hit<Fields>, means: Means): string | undefined;
  /** Undoes it on one process or link that it has hit; when the world heals, on any. */
  heal?(
    hit: Hit<Fields> extends ReadonlyArray<infer One> ? One : Hit<Fields>,
    means: Pick<Means, 'diskOf'>,
  ): void;
}

/** A row as those see it who do the same for each kind. */
export interface AnyRow extends Omit<Row<string, z.ZodRawShape>, 'draw' | 'inject' | 'heal'> {
  readonly draw: ReadonlyArray<(drawing: Drawing) => ReadonlyArray<object>>;
  inject(
    fault: object,
    hit: readonly Link[] | readonly SimProcess[] | SimProcess,
    means: Means,
  ): string | undefined;
  heal?(hit: Link | SimProcess, means: Pick<Means, 'diskOf'>): void;
}

export function faultKind<const Kind extends string, Fields extends z.ZodRawShape>(
  row: Row<Kind, Fields>,
) {
  return {
    ...row,
    schema: z.strictObject({ ...when, kind: z.literal(row.kind), ...row.fields }),
    /** For the draws of another kind. */
    beside: (own: Own<Fields>): Beside => ({ kind: row.kind, ...own }),
  };
}

/** Two groups that are not empty. */
export function drawGroups(draws: Draws, names: readonly string[]): [string[], string[]] {
  if (names.length < 2) return [[...names], []];
  const one = draws.below(names.length);
  const inFirst = names.map((_, i) => i === one || draws.chance([1, 3]));
  if (inFirst.every(Boolean)) inFirst[(one + 1) % names.length] = false;
  return [names.filter((_, i) => inFirst[i]), names.filter((_, i) => !inFirst[i])];
}

export const linksBetween = (
  from: readonly string[],
  to: readonly string[],
  sign: '~' | '>',
): string[] => from.flatMap((a) => to.map((b) => `${a}${sign}${b}`));

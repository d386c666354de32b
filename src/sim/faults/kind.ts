/**
 * The definition of a fault kind, one row of the table in `index.ts`: its description, its fields,
 * and how it is generated, injected and healed.
 */
import { z } from 'zod';
import type { Draws } from '../kernel/keyed-random.ts';
import type { Link, SimNetwork } from '../kernel/network.ts';
import type { SimProcess } from '../kernel/process.ts';
import type { DiskTrouble } from './disk-trouble.ts';
import { when } from './fields.ts';

/** The maximum number of faults that one shape expands to. */
export const FAULTS_A_SHAPE_MAX = 32;

/** The values that are drawn for every kind of fault, and the possible targets. */
export interface Drawing {
  readonly draws: Draws;
  readonly peers: ReadonlyArray<{ readonly name: string; readonly zone: string }>;
  readonly names: readonly string[];
  /** The maximum duration of a fault. */
  readonly lengthMsMax: number;
  readonly atMs: number;
  readonly forMs: number;
  /** A name, or a selector such as `@leader`. */
  readonly peer: string;
}

/** The fields of a fault of the row's kind. `atMs` overrides the drawn time. */
type Own<Fields extends z.ZodRawShape> = z.infer<z.ZodObject<Fields>> & { readonly atMs?: number };

/** A fault of another kind, as made by that kind's `beside`. */
export interface Beside {
  readonly kind: string;
}

/** The resolved targets of a fault's `links`, `peers` or `peer`. */
type Hit<Fields> = Fields extends { links: unknown }
  ? readonly Link[]
  : Fields extends { peers: unknown }
    ? readonly SimProcess[]
    : SimProcess;

/**
 * The operations available to `inject`. Delayed ones are skipped once the fault phase has ended.
 */
export interface Means {
  readonly network: SimNetwork;
  /** Schedules the row's `heal`. */
  readonly healAfter: (delayMs: number) => void;
  readonly cut: (links: readonly Link[], forMs: number) => void;
  /** Cuts the incoming links of a process, its outgoing links, or both. */
  readonly isolate: (process: SimProcess, direction: Direction, forMs: number) => void;
  readonly restartAfter: (process: SimProcess, delayMs: number) => void;
  readonly diskOf: (process: SimProcess) => DiskTrouble;
}

/** The traffic that an isolation blocks. */
export type Direction = 'both' | 'in' | 'out';

export interface Row<Kind extends string, Fields extends z.ZodRawShape> {
  readonly kind: Kind;
  /** One sentence, for the docs. */
  readonly about: string;
  readonly fields: Fields;
  /** Equally likely shapes. Each generates one fault, or a group of related faults. */
  readonly draw: ReadonlyArray<(drawing: Drawing) => ReadonlyArray<Own<Fields> | Beside>>;
  /**
   * If set, faults of this kind are drawn from their own stream, with ids from this one, so that
   * existing seeds keep their other faults. A new kind takes the next free thousand.
   */
  readonly firstId?: number;
  /** Narrower ranges for fast-check, for fields whose full range is not useful. */
  readonly usual?: { readonly [Name in keyof Fields]?: z.ZodType<z.infer<Fields[Name]>> };
  /** @returns a description of what was done; `undefined` if the fault did not apply */
  inject(fault: z.infer<z.ZodObject<Fields>>, hit: Hit<Fields>, means: Means): string | undefined;
  /**
   * Undoes the fault on one process or link. At the final heal it is also called on healthy ones.
   */
  heal?(
    hit: Hit<Fields> extends ReadonlyArray<infer One> ? One : Hit<Fields>,
    means: Pick<Means, 'diskOf'>,
  ): void;
}

/** A row with its field types erased, for code that handles all kinds alike. */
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
    /** Makes a fault of this kind within a shape of another kind. */
    beside: (own: Own<Fields>): Beside => ({ kind: row.kind, ...own }),
  };
}

/** Splits the names into two groups, both non-empty if there are at least two names. */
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

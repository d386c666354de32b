/**
 * The definition of a timeline step: its fields, the faults and operations that it compiles to, and
 * its generator. `index.ts` lists all steps.
 */
import type FastCheck from 'fast-check';
import { z } from 'zod';
import type { Fault } from '../../../faults/index.ts';
import { about } from '../fields.ts';
import { duration } from '../kinds.ts';
import type { ServiceOperation } from '../operation.ts';

type Arbitrary<T> = FastCheck.Arbitrary<T>;

type Without<One, Fields extends PropertyKey> = One extends unknown ? Omit<One, Fields> : never;
/** A fault at the time of its step. */
export type StepFault = Without<Fault, 'id' | 'atMs'>;
/** An operation at the time of its step, or `afterMs` later. */
export type StepOperation = Without<ServiceOperation, 'id' | 'client' | 'atMs'> & {
  readonly afterMs?: number;
};

/** Resolves selectors to process names. */
export type Names = (who: string | readonly string[]) => string[];

/** Generators shared by several steps. */
export interface StepDrawing {
  readonly fc: typeof FastCheck;
  readonly names: readonly string[];
  readonly shards: number;
  readonly node: Arbitrary<string>;
  /** Any of the nodes and meta peers. */
  readonly anybody: Arbitrary<string>;
  readonly lasts: Arbitrary<string>;
  readonly time: (msMax: number) => Arbitrary<string>;
}

interface Row<Name extends string, Fields extends z.ZodRawShape> {
  readonly do: Name;
  readonly about: string;
  readonly fields: Fields;
  faults?(step: z.output<z.ZodObject<Fields>>, names: Names): readonly StepFault[];
  operations?(step: z.output<z.ZodObject<Fields>>, names: Names): readonly StepOperation[];
  /** Generators for its fields. If absent, `sim explore` never generates this step. */
  readonly draw?: (drawing: StepDrawing) => Readonly<Record<string, Arbitrary<unknown>>>;
}

/** A step definition without its field types, for code that handles all steps alike. */
export interface AnyStep extends Pick<Row<string, z.ZodRawShape>, 'do' | 'draw'> {
  faults?(step: object, names: Names): readonly StepFault[];
  operations?(step: object, names: Names): readonly StepOperation[];
}

const at = about(duration, 'Time since the start of the run.');

export function stepKind<const Name extends string, Fields extends z.ZodRawShape>(
  row: Row<Name, Fields>,
) {
  const schema = z.strictObject({ at, do: z.literal(row.do), ...row.fields });
  return { ...row, schema: schema.meta({ description: row.about }) };
}

/** The structure of a package's public types, as data. */
import { z } from 'zod';

/** A keyword, a literal, the text of a generic type, or `@NAME` for an entry of `objects`. */
export type Shape =
  | string
  | { readonly union: readonly Shape[] }
  /** A type of another package, or a generic one of ours, with its arguments. */
  | { readonly of: string; readonly args: readonly Shape[] };

const shape: z.ZodType<Shape> = z.lazy(() =>
  z.union([
    z.string(),
    z.object({ union: z.array(shape) }),
    z.object({ of: z.string(), args: z.array(shape) }),
  ]),
);

const signature = z.object({ parameters: z.array(shape), required: z.int(), returns: shape });

const object = z.object({
  /** The name of an optional member ends with `?`. That of an index signature is `[string]`. */
  members: z.record(z.string(), shape),
  /** Programs pass instances that a constructor has made, so a new member breaks none. */
  isClass: z.literal(true).optional(),
  calls: z.array(signature).optional(),
  constructs: z.array(signature).optional(),
});

export const publicTypesSchema = z.object({
  /** By entry point and name, such as `cachectl/sim simulate`. */
  values: z.record(z.string(), shape),
  types: z.record(z.string(), shape),
  objects: z.record(z.string(), object),
});

export type Signature = z.infer<typeof signature>;
export type ObjectShape = z.infer<typeof object>;
export type PublicTypes = z.infer<typeof publicTypesSchema>;

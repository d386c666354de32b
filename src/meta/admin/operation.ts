/** The definition of an admin operation. `schemas.ts` has the table of all of them. */
import { z } from 'zod';
import { revisionSchema, type ErrorCode } from '../../model/index.ts';

export type HttpMethod = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

export interface Operation<
  Name extends string = string,
  Input extends z.ZodObject = z.ZodObject,
  Output extends z.ZodType = z.ZodType,
> {
  readonly name: Name;
  readonly method: HttpMethod;
  /** Names in braces are input fields. For GET and DELETE, the other fields form the query. */
  readonly path: string;
  readonly summary: string;
  readonly input: Input;
  readonly output: Output;
  readonly isWrite: boolean;
  /** It creates a resource, so HTTP answers with 201. */
  readonly isCreation: boolean;
  /** A secret is generated before its handler runs. */
  readonly needsSecret: boolean;
  /** In addition to `COMMON_ERRORS`. */
  readonly errors: readonly ErrorCode[];
}

/** Errors that every operation can end with. */
export const COMMON_ERRORS: readonly ErrorCode[] = [
  'ERR_CACHECTL_VALUE',
  'ERR_CACHECTL_AUTH',
  'ERR_CACHECTL_OVERLOADED',
  'ERR_CACHECTL_NOT_LEADER',
  'ERR_CACHECTL_NO_QUORUM',
  'ERR_CACHECTL_TIMEOUT',
  'ERR_CACHECTL_FAILED',
];

/** Input fields common to all writes. */
export const writeFields = {
  actor: z
    .string()
    .max(255)
    .optional()
    .meta({ description: "The caller's name, for the audit log." }),
};

/** Input fields of writes that support optimistic concurrency on one record. */
export const guardedFields = {
  ...writeFields,
  ifRevision: revisionSchema
    .optional()
    .meta({ description: 'Fail with 409 if the record has changed since this revision.' }),
};

/** Output fields common to all writes. */
export const writtenFields = {
  /** Revision of the commit. */
  revision: revisionSchema,
  /** Caveats about a change that succeeded. */
  warnings: z.array(z.string()),
};

/** The output of a write. */
export const written = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject({ ...shape, ...writtenFields });

/** The errors of an operation on one record, without and with `ifRevision`. */
export const GONE = ['ERR_CACHECTL_NOT_FOUND'] as const;
export const STALE = ['ERR_CACHECTL_NOT_FOUND', 'ERR_CACHECTL_CONFLICT'] as const;

/** Fields of operations whose lists may be long. */
export const pageFields = {
  after: z
    .string()
    .max(255)
    .optional()
    .meta({ description: 'The last name on the previous page.' }),
  limit: z.int().min(1).max(10_000).default(1000),
};

type Traits = Pick<Operation, 'isCreation' | 'needsSecret'>;

export const operation = <
  const Name extends string,
  Input extends z.ZodRawShape,
  Output extends z.ZodType,
>(
  name: Name,
  route: `${HttpMethod} /v1/${string}`,
  summary: string,
  input: Input,
  output: Output,
  errors: readonly ErrorCode[] = [],
  { isCreation = false, needsSecret = false }: Partial<Traits> = {},
) => {
  const [method, path] = splitRoute(route);
  const isWrite = method !== 'GET';
  const traits: Traits = { isCreation, needsSecret };
  const checked = z.strictObject(input);
  return { name, method, path, summary, input: checked, output, isWrite, errors, ...traits };
};

function splitRoute(route: `${HttpMethod} ${string}`): [HttpMethod, string] {
  const METHODS: readonly HttpMethod[] = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'];
  const [word, path = ''] = route.split(' ');
  return [METHODS.find((method) => method === word) ?? 'GET', path];
}

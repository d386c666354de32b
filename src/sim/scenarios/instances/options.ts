/** Validates the options of `simulate`. One that is unknown, or could have no effect, is an error. */
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import type { ServiceFile } from '../service/schema.ts';
import type { LivenessSettings } from './liveness.ts';
import { fileOf, openEntry } from './program/entry.ts';
import type { Entry } from './program/program.ts';
import { randomFaultsSchema } from './random-faults.ts';
import { SEED_VERSION, type SeedVersion } from './replay.ts';
import { objectOf } from './sandbox/context.ts';
import type { ServiceOptions } from './types.ts';

const SPIN_TIMEOUT_MS = 5000;
/** The first instance of a program also compiles its libraries. */
const PROGRAM_SPIN_TIMEOUT_MS = 30_000;
const WITHIN_MS = 20_000;

const callback = <Name extends keyof ServiceOptions>() =>
  z.custom<NonNullable<ServiceOptions[Name]>>(
    (value) => typeof value === 'function',
    'must be a function',
  );
const file = z.union(
  [z.string().min(1), z.instanceof(URL).transform(String)],
  'must be a path or a file URL',
);
const severity = z.enum(['fail', 'warn', 'off']).optional();

export const commonOptionsSchema = z.strictObject({
  seed: z.int().min(0).default(1),
  seeds: z.int().min(1).default(1),
  without: z.string().optional(),
  quiet: z.boolean().default(false),
  signal: z.instanceof(AbortSignal).optional(),
});

const optionsSchema = commonOptionsSchema.extend({
  service: callback<'service'>().optional(),
  entry: file.optional(),
  env: z.record(z.string(), z.union([z.string(), z.number(), z.undefined()])).optional(),
  setup: file.optional(),
  jobs: z.int().min(1).max(256).default(1),
  drive: callback<'drive'>().optional(),
  state: callback<'state'>().optional(),
  always: callback<'always'>().optional(),
  atEnd: callback<'atEnd'>().optional(),
  origin: z.record(z.string(), z.unknown()).optional(),
  randomFaults: z.preprocess(
    (value) => (value === true ? {} : value === false ? undefined : value),
    randomFaultsSchema.optional(),
  ),
  liveness: z
    .strictObject({
      hangs: severity,
      recovery: severity,
      withinMs: z.int().min(1000).max(1_200_000).optional(),
    })
    .optional(),
  allowVacuous: z.boolean().default(false),
  shrink: z.boolean().default(true),
  spinTimeoutMs: z.int().min(1).optional(),
});

export type Options = z.output<typeof optionsSchema>;

export interface Settings extends Omit<Options, 'entry' | 'liveness' | 'spinTimeoutMs'> {
  readonly entry: Entry | undefined;
  readonly liveness: LivenessSettings;
  readonly spinTimeoutMs: number;
  readonly seedVersion: SeedVersion;
}

/** @throws {TypeError} */
export function parseOptions<Output>(schema: z.ZodType<Output>, given: unknown): Output {
  const parsed = schema.safeParse(given);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  const ofService = issue.code === 'unrecognized_keys' && issue.path.length === 0 ? issue.keys : [];
  const message =
    ofService.length > 0 && ofService.every((name) => name in optionsSchema.shape)
      ? `${ofService.join(', ')}: has no effect without \`service\` or \`entry\``
      : [...(issue.path.length > 0 ? [issue.path.join('.')] : []), issue.message].join(': ');
  throw new TypeError(`simulate: ${message}`);
}

/**
 * Adds the exports of the `setup` module.
 *
 * @throws {TypeError}
 */
export async function readOptions(given: object): Promise<Options> {
  const { setup } = parseOptions(optionsSchema, given);
  const exported = setup === undefined ? {} : await exportsOf(fileOf('setup', setup));
  const own = Object.entries(given).filter(([, value]) => value !== undefined);
  const env = { ...objectOf(Reflect.get(exported, 'env')), ...objectOf(Reflect.get(given, 'env')) };
  const merged = {
    ...exported,
    ...Object.fromEntries(own),
    ...(Object.keys(env).length > 0 && { env }),
  };
  const options = parseOptions(optionsSchema, merged);
  const problem = problemOf(options, own);
  if (problem !== undefined) throw new TypeError(`simulate: ${problem}`);
  return options;
}

/** Its named exports, or else the fields of its default export. */
async function exportsOf(path: string): Promise<object> {
  // oxlint-disable-next-line architecture/floors -- the module is the user's
  const namespace: unknown = await import(/* @vite-ignore */ pathToFileURL(path).href);
  const named = Object.entries(objectOf(namespace)).filter(
    ([name]) => !/^(?:default|module\.exports|__esModule)$/.test(name),
  );
  return { ...objectOf(Reflect.get(objectOf(namespace), 'default')), ...Object.fromEntries(named) };
}

function problemOf(
  { service, entry, env, jobs }: Options,
  own: ReadonlyArray<[string, unknown]>,
): string | undefined {
  if (service === undefined && entry === undefined)
    return 'service: must be a function, unless `entry` names a program';
  if (service !== undefined && entry !== undefined)
    return 'entry: cannot be combined with `service`';
  if (env !== undefined && entry === undefined) return 'env: has no effect without `entry`';
  const [closure] = own.find(([, value]) => typeof value === 'function') ?? [];
  if (jobs === 1 || closure === undefined) return undefined;
  return `jobs: the function \`${closure}\` cannot be sent to another process; export it from the module in \`setup\``;
}

/** @throws {TypeError} */
export function settingsOf(options: Options, scenario: ServiceFile): Settings {
  const { entry, env = {}, liveness } = options;
  const usual = entry === undefined ? 'warn' : 'fail';
  const { hangs = usual, recovery = usual, withinMs = WITHIN_MS } = liveness ?? {};
  return {
    ...options,
    entry: entry === undefined ? undefined : openEntry(scenario, entry, env),
    liveness: { hangs, recovery, withinMs },
    seedVersion: SEED_VERSION,
    spinTimeoutMs:
      options.spinTimeoutMs ?? (entry === undefined ? SPIN_TIMEOUT_MS : PROGRAM_SPIN_TIMEOUT_MS),
  };
}

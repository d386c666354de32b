/**
 * Settings that can be given as a flag, in the environment or in a file, by one name: `memory` is
 * `--memory`, `CACHECTL_MEMORY`, and `memory:` in YAML. A secret may stand in a file of its own, which
 * `CACHECTL_SECRET_FILE` names. The flag wins over the environment, that
 * over the file, and that over the default. A value that is not allowed is refused, never bent.
 */
import { readFileSync } from 'node:fs';
import { Flags, type Interfaces } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { badValue, type Kind } from './kinds.ts';

export interface Setting<T, Default extends T | undefined = T | undefined> {
  readonly kind: Kind<T>;
  readonly summary: string;
  /** Undefined: nothing, or chosen at the start, as the summary says. */
  readonly default: Default;
  /** Under which heading the help shows it. */
  readonly group?: string;
  /** Its flag takes no value: `--name`, or `--no-name`. */
  readonly isSwitch?: boolean;
  /** Not a flag: other users of the machine see the flags of a process. */
  readonly secret?: boolean;
  /** A part of it may be secret: it is never shown, though it may be a flag. */
  readonly isConfidential?: boolean;
}

export type Settings = Readonly<Record<string, Setting<unknown>>>;
export type Values<S extends Settings> = {
  [Name in keyof S]?: S[Name]['kind'] extends Kind<infer T> ? T : never;
};

export function setting<T, Default extends T | undefined>(
  kind: Kind<T>,
  fallback: Default,
  summary: string,
): Setting<T, Default> {
  return { kind, summary, default: fallback };
}

export const environmentName = (name: string): string =>
  `CACHECTL_${name.replaceAll('-', '_').toUpperCase()}`;

/** Their values stay text here, so that one place reads all sources. */
export function flagsOf(
  settings: Settings,
): Record<string, Interfaces.OptionFlag<string | undefined> | Interfaces.BooleanFlag<boolean>> {
  const open = Object.entries(settings).filter(([, { secret }]) => !secret);
  return Object.fromEntries(
    open.map(([name, { kind, summary, default: fallback, group, isSwitch }]) => {
      const help = {
        summary:
          fallback === undefined
            ? `${summary} [env: ${environmentName(name)}]`
            : `${summary} [default: ${kind.format(fallback) || 'none'}, env: ${environmentName(name)}]`,
        ...(group === undefined ? {} : { helpGroup: group }),
      };
      const flag = isSwitch
        ? Flags.boolean({ ...help, allowNo: true })
        : Flags.string({ ...help, helpValue: kind.label });
      return [name, flag];
    }),
  );
}

/** Where settings may have been given. */
export interface Sources {
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** What `settingsInFile` found. */
  readonly file?: ReadonlyMap<string, FileEntry>;
}

/** A setting as it stands in a file. */
export interface FileEntry {
  readonly text: string;
  /** For messages: where in which file. */
  readonly place: string;
}

/**
 * What Kubernetes puts into the environment of each container for a Service: one that is called
 * `cachectl-replication` sets `CACHECTL_REPLICATION_PORT`.
 */
const SERVICE_ADDRESS = /^(?:tcp|udp|sctp):\/\/\S+:\d+$/;

/** Whether a variable is no setting but the address of a Service; that is said. */
function isOfService(text: string | undefined, variable: string, kind: Kind<unknown>): boolean {
  if (text === undefined || !SERVICE_ADDRESS.test(text) || kind.parse(text) !== undefined) {
    return false;
  }
  const message = `ignoring ${variable}='${text}', which Kubernetes sets for a Service`;
  process.stderr.write(`Warning: ${message}\n`);
  return true;
}

/** The settings in the file at `path`, if one is named. Without one its reader is not loaded. */
export async function fileOf(
  path: string | undefined,
  settings: Settings,
): Promise<ReadonlyMap<string, FileEntry>> {
  if (path === undefined) return new Map();
  const { settingsInFile } = await import('./settings-file.ts');
  return settingsInFile(path, settings);
}

/**
 * What was given, from the source that wins; what was not given is left out.
 *
 * @throws {CachectlError} `ERR_CACHECTL_VALUE` for a bad value
 */
export function readSettings<S extends Settings>(settings: S, sources: Sources): Values<S> {
  const values: Record<string, unknown> = {};
  for (const [name, { kind, secret, isConfidential }] of Object.entries(settings)) {
    const isHidden = secret ?? isConfidential;
    const flag = sources.flags[name];
    const variable = environmentName(name);
    const given = isOfService(sources.environment[variable], variable, kind)
      ? undefined
      : sources.environment[variable];
    const inEnvironment = secret === true ? secretOf(variable, given, sources) : given;
    const inFile = sources.file?.get(name);
    if (typeof flag === 'string') values[name] = valueOf(kind, flag, `--${name}`, isHidden);
    else if (typeof flag === 'boolean') values[name] = flag;
    else if (inEnvironment) values[name] = valueOf(kind, inEnvironment, variable, isHidden);
    else if (inFile) values[name] = valueOf(kind, inFile.text, inFile.place, isHidden);
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each value is of its own kind
  return values as Values<S>;
}

/**
 * A secret stands in the variable, or in a file that `…_FILE` names, as Docker and Kubernetes give it.
 *
 * @throws {CachectlError} `ERR_CACHECTL_VALUE` where there are both, or the file has none
 */
function secretOf(
  variable: string,
  given: string | undefined,
  { environment }: Sources,
): string | undefined {
  const name = `${variable}_FILE`;
  const path = environment[name];
  if (!path) return given;
  if (given) {
    throw new CachectlError(
      'ERR_CACHECTL_VALUE',
      `${variable} and ${name} are both set: use only one`,
    );
  }
  let text: string;
  try {
    text = readFileSync(path, 'utf8').replace(/\r?\n$/, '');
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CachectlError('ERR_CACHECTL_VALUE', `${name}: ${reason}`, { cause });
  }
  if (text === '') throw new CachectlError('ERR_CACHECTL_VALUE', `${name}: ${path} is empty`);
  return text;
}

function valueOf<T>(kind: Kind<T>, text: string, place: string, secret = false): T {
  const value = kind.parse(text);
  if (value === undefined) throw badValue(place, secret ? undefined : text, kind.form);
  return value;
}

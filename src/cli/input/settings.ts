/**
 * Settings that have one name as a flag, a variable and a file entry: `memory` is `--memory`,
 * `CACHECTL_MEMORY`, and `memory:` in YAML. A secret can also be read from a file, named by a
 * variable such as `CACHECTL_SECRET_FILE`. The precedence is flag, environment, file, default. An
 * invalid value is rejected, never adjusted.
 */
import { readFileSync } from 'node:fs';
import { Flags, type Interfaces } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { badValue, type Kind } from './kinds.ts';

export interface Setting<T, Default extends T | undefined = T | undefined> {
  readonly kind: Kind<T>;
  readonly summary: string;
  /** Undefined if there is none, or it is chosen at start-up; the summary says which. */
  readonly default: Default;
  /** The heading under which the help lists it. */
  readonly group?: string;
  /** Its flag takes no value: `--name`, or `--no-name`. */
  readonly isSwitch?: boolean;
  /** A secret has no flag, because other users of the machine can see a process's arguments. */
  readonly secret?: boolean;
  /** It may contain a secret, so errors never show its value. It still has a flag. */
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

/** The oclif flags for settings. Values stay strings, so that `readSettings` parses all sources. */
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

/** The sources of settings. */
export interface Sources {
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The result of `settingsInFile`. */
  readonly file?: ReadonlyMap<string, FileEntry>;
}

/** A setting in a file. */
export interface FileEntry {
  readonly text: string;
  /** The file and line, for error messages. */
  readonly place: string;
}

/**
 * Kubernetes sets such variables for each Service: one named `cachectl-replication` sets
 * `CACHECTL_REPLICATION_PORT`.
 */
const SERVICE_ADDRESS = /^(?:tcp|udp|sctp):\/\/\S+:\d+$/;

/** Whether a variable holds the address of a Service instead of a setting. If so, it warns. */
function isOfService(text: string | undefined, variable: string, kind: Kind<unknown>): boolean {
  if (text === undefined || !SERVICE_ADDRESS.test(text) || kind.parse(text) !== undefined) {
    return false;
  }
  const message = `ignoring ${variable}='${text}', which Kubernetes sets for a Service`;
  process.stderr.write(`Warning: ${message}\n`);
  return true;
}

/** The settings in the file at `path`, if any. The YAML parser is loaded only then. */
export async function fileOf(
  path: string | undefined,
  settings: Settings,
): Promise<ReadonlyMap<string, FileEntry>> {
  if (path === undefined) return new Map();
  const { settingsInFile } = await import('./settings-file.ts');
  return settingsInFile(path, settings);
}

/**
 * The settings that were given, each from the source with the highest precedence.
 *
 * @throws {CachectlError} `ERR_CACHECTL_VALUE` for an invalid value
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
 * Reads a secret from its variable or, as Docker and Kubernetes provide it, from `…_FILE`.
 *
 * @throws {CachectlError} `ERR_CACHECTL_VALUE` if both are set, or the file is unreadable or empty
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

/** Parses the values of a config document from the command line and from files. */
import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import type { ConfigValues } from '../../model/config-document.ts';
import { BAKE_MS_MAX, ROLLOUT_GATES, type RolloutGate } from '../../model/rollout-gates.ts';
import type { OperationOutput } from '../../meta/admin/index.ts';
import { parse } from 'yaml';
import { describeChanges } from './admin-views.ts';
import { durationFlag } from '../input/flags.ts';
import { readInput } from '../input/input.ts';
import type { Report } from '../output/output.ts';

const FORM = 'use NAME=VALUE, such as max-value-size=2mb';

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` */
export function parseSettings(words: readonly string[]): ConfigValues {
  return Object.fromEntries(
    words.map((word) => {
      const [, name, text] = /^([^=]+)=(.*)$/s.exec(word) ?? [];
      if (name === undefined || text === undefined) {
        throw new CachectlError('ERR_CACHECTL_VALUE', `'${word}' is not a setting: ${FORM}`);
      }
      return [name, valueOf(text)];
    }),
  );
}

/** Parses integers and booleans; anything else stays a string. */
function valueOf(text: string): string | number | boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  return /^-?\d{1,15}$/.test(text) ? Number(text) : text;
}

export function nothingToSet(): CachectlError {
  return new CachectlError('ERR_CACHECTL_USAGE', `nothing to set: ${FORM}`, {
    hint: 'To remove a setting: --unset NAME.',
  });
}

/**
 * An empty document must be written as `{}`. Empty input usually means that the program before the
 * pipe failed, and accepting it would reset every setting to its default.
 *
 * @param path `-`: standard input
 * @throws {CachectlError} `ERR_CACHECTL_CONFIG_FILE`
 */
export async function readSettingsFile(path: string): Promise<ConfigValues> {
  const refuse = (reason: string) =>
    new CachectlError('ERR_CACHECTL_CONFIG_FILE', `${path}: ${reason}`);
  let content: unknown;
  try {
    content = parse(await readInput(path));
  } catch (cause) {
    throw refuse(cause instanceof Error ? cause.message : String(cause));
  }
  if (content === null || content === undefined) {
    const message = `${path === '-' ? 'standard input' : path} is empty, so nothing was changed`;
    const hint = 'To remove all settings from a document, use {}.';
    throw new CachectlError('ERR_CACHECTL_CONFIG_FILE', message, { hint });
  }
  if (typeof content !== 'object' || Array.isArray(content)) {
    throw refuse('expected lines such as `max-value-size: 2mb`');
  }
  return Object.fromEntries(
    Object.entries(content).map(([name, value]: [string, unknown]) => {
      if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') {
        return [name, value];
      }
      throw refuse(`${name} must be a string, a number, true or false`);
    }),
  );
}

export const messageFlag = Flags.string({
  char: 'm',
  summary: 'Reason for the change, recorded in the history.',
});

/** The flags that control the rollout of a change. */
export const rolloutFlags = {
  gates: Flags.string({
    summary:
      'Health gates that must not regress on updated nodes: errors, p99, evictions, memory, restarts. Default: all.',
    helpValue: '<gate,…>',
  }),
  bake: durationFlag({ min: 0, max: BAKE_MS_MAX })({
    summary: 'How long each wave must stay healthy before the next one starts. Default: 5s.',
  }),
};

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` for an unknown gate */
export function rolloutTermsOf(flags: {
  readonly gates?: string | undefined;
  readonly bake?: number | undefined;
}): { gates?: RolloutGate[]; bakeMs?: number } {
  const { gates, bake } = flags;
  return {
    ...(gates === undefined ? {} : { gates: gates.split(',').map((word) => gateOf(word.trim())) }),
    ...(bake === undefined ? {} : { bakeMs: bake }),
  };
}

function gateOf(word: string): RolloutGate {
  const gate = ROLLOUT_GATES.find((name) => name === word.toLowerCase());
  if (gate !== undefined) return gate;
  const message = `unknown gate '${word}': available gates are ${ROLLOUT_GATES.join(', ')}`;
  throw new CachectlError('ERR_CACHECTL_VALUE', message);
}

export function configWrittenReport(done: OperationOutput<'config.set'>): Report {
  const { config, changes, isChanged } = done;
  const message = isChanged
    ? `Rolling out version ${config.version} of '${config.name}':\n${describeChanges(changes)}`
    : `Nothing to change. '${config.name}' stays at version ${config.version}.`;
  return { kind: 'ConfigWritten', data: done, view: message, names: [config.name] };
}

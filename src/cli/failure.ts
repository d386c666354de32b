/** Turns whatever was thrown into the one kind of error that is shown, and shows it. */
import { Errors } from '@oclif/core';
import { CachectlError, ERRORS, type ErrorCode } from '../model/errors.ts';
import { SystemError } from '../base/runtime/index.ts';
import { paint } from './output/paint.ts';

/** oclif puts its own words around what a flag's parser has thrown. */
const FLAG_PARSING = /^Parsing --\S+ \n\t([\s\S]*)\nSee more help with --help$/;

const UNREACHABLE = new Set(['ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH', 'ENETUNREACH', 'EPIPE']);

/** @param command as typed, to point at its help. */
export function toCachectlError(thrown: unknown, command?: string): CachectlError {
  if (thrown instanceof CachectlError) {
    const own = FLAG_PARSING.exec(thrown.message)?.[1];
    return own === undefined ? thrown : new CachectlError(thrown.code, own, withHint(thrown.hint));
  }
  if (!(thrown instanceof Error)) {
    return new CachectlError('ERR_CACHECTL_FAILED', String(thrown), { cause: thrown });
  }
  const options = { cause: thrown };
  if (thrown.name === 'ExitPromptError' || thrown.name === 'AbortPromptError') {
    return new CachectlError('ERR_CACHECTL_INTERRUPTED', 'interrupted', options);
  }
  if (isUsageError(thrown)) {
    const message = thrown.message.replace(/\nSee more help with --help$/, '');
    const hint = command === undefined ? {} : { hint: `See: ${command} --help` };
    return new CachectlError('ERR_CACHECTL_USAGE', message, { ...options, ...hint });
  }
  if (thrown instanceof SystemError) {
    const code = UNREACHABLE.has(thrown.code)
      ? 'ERR_CACHECTL_CONNECT'
      : thrown.code === 'ETIMEDOUT'
        ? 'ERR_CACHECTL_TIMEOUT'
        : 'ERR_CACHECTL_FAILED';
    return new CachectlError(code, thrown.message, options);
  }
  return new CachectlError('ERR_CACHECTL_FAILED', thrown.message, options);
}

/** Errors whose general remedy says more than their message does. */
const TELLING: ReadonlySet<ErrorCode> = new Set([
  'ERR_CACHECTL_LISTEN',
  'ERR_CACHECTL_AUTH',
  'ERR_CACHECTL_OVERLOADED',
  'ERR_CACHECTL_CONNECT',
  'ERR_CACHECTL_REFUSED',
]);

/** Words for a person, with a newline at their end. */
export async function describeError(error: CachectlError): Promise<string> {
  const lines = [`${await paint('red', 'Error:', process.stderr)} ${error.message}`];
  const known = TELLING.has(error.code) ? ERRORS[error.code].remedy : undefined;
  const advice = error.hint ?? known;
  if (advice !== undefined) lines.push(`  ${advice}`);
  // A bug rather than a failure: without its place nobody could look into it.
  if (error.cause instanceof Error && !isExpected(error.cause)) lines.push(stackOf(error.cause));
  return `${lines.join('\n')}\n`;
}

function withHint(hint: string | undefined): { hint?: string } {
  return hint === undefined ? {} : { hint };
}

/** Commands throw no errors of oclif's own, so those are its parser's. */
function isUsageError(error: Error): boolean {
  return error instanceof Errors.CLIError || 'parse' in error;
}

/** Not a bug: the system refuses, the data are another's, or somebody has given up. */
function isExpected(cause: Error): boolean {
  const isOfSystem = cause instanceof SystemError || 'syscall' in cause;
  return (
    isOfSystem ||
    isUsageError(cause) ||
    /^(?:StorageError|ShrinkError)$|PromptError$/.test(cause.name)
  );
}

function stackOf(cause: Error): string {
  const frames = (cause.stack ?? '').split('\n').filter((line) => line.startsWith('    at '));
  return frames.slice(0, 6).join('\n');
}

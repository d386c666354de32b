/** What went wrong in a user's service, and where in its code. */
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';

export type ServiceOracle =
  | 'invariant'
  | 'no-exception'
  | 'never-settles'
  | 'leaked-timer'
  | 'real-io'
  | 'spin'
  | 'vacuous'
  | 'exit'
  | 'hung-call'
  | 'no-recovery';

/** Enough to reach the user's code through the frames of Node.js and the simulator. */
const FRAMES_CAPTURED = 24;
const FRAMES_SHOWN = 5;
const NODE_FRAME = /[( ]node:|\(<anonymous>\)|evalmachine\./;
/** The simulator's folder, or that of the bundled program. */
const SIMULATOR = new URL(import.meta.url).pathname.replace(
  /(?:scenarios\/instances\/sandbox|chunks)\/[^/]+$/,
  '',
);
const LIBRARY_FRAME = /[\\/]node_modules[\\/]/;
const MOVED_HINT =
  '. `seeds` need a cluster client; for any other, set `cluster.proxies` and connect to `proxies[0]`';

export class Problem extends Error {
  override readonly name = 'SimulationError';
  readonly oracle: ServiceOracle;
  readonly instance: string;
  /** The keys that the service has named. */
  keys: readonly string[] = [];
  /** An earlier moment that the story must show. */
  event: { readonly atUs: number; readonly text: string } | undefined;
  /** Holds the stack of the code that is responsible. */
  site: CallSite = callSite();

  constructor(oracle: ServiceOracle, instance: string, message: string) {
    super(message);
    this.oracle = oracle;
    this.instance = instance;
  }

  /** @param how completes "i1 …", such as "threw" */
  static ofError(instance: string, how: string, error: unknown): Problem {
    if (error instanceof Problem) return error;
    const isError = isAnyError(error);
    const text = textOfError(error);
    // Node.js marks the error of an 'error' event that has no listener.
    const marks = isError ? Object.getOwnPropertySymbols(error) : [];
    const isEvent = marks.some(({ description }) => description === 'kEnhanceStackBeforeInspector');
    let hint = isEvent ? " (an 'error' event without a listener)" : '';
    if (/\bMOVED \d+ /.test(text)) hint += MOVED_HINT;
    const problem = new Problem('no-exception', instance, `${instance} ${how}: ${text}${hint}`);
    problem.site = isError ? error : {};
    return problem;
  }

  /** The top of the stack, without the frames of Node.js and the simulator. */
  get frames(): string[] {
    return framesOf(this.site).slice(0, FRAMES_SHOWN);
  }

  /** The innermost place in the user's own code, or else in a library. */
  get place(): string | undefined {
    const frames = framesOf(this.site);
    const frame = frames.find((line) => !LIBRARY_FRAME.test(line)) ?? frames.at(0);
    const path = frame?.replace(/^at (?:.*\()?(?:async )?|\?[^:]*|\)$/g, '');
    return path && relative('', path.startsWith('file:') ? fileURLToPath(path) : path);
  }
}

/** Under Jest, a test's `Error` is not this module's. */
const isAnyError = (error: unknown): error is Error =>
  error instanceof Error || Object.prototype.toString.call(error) === '[object Error]';

export const textOfError = (error: unknown): string =>
  isAnyError(error) ? `${error.name}: ${error.message}` : inspect(error);

export interface CallSite {
  readonly stack?: string | undefined;
}

/** Captures the current stack. It is formatted only if it is read. */
export function callSite(): CallSite {
  const site = {};
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = FRAMES_CAPTURED;
  Error.captureStackTrace(site);
  Error.stackTraceLimit = stackTraceLimit;
  return site;
}

export const isInLibrary = (site: CallSite): boolean => LIBRARY_FRAME.test(framesOf(site)[0] ?? '');

export function isSameSite(one: CallSite, other: CallSite): boolean {
  const frames = framesOf(one).join();
  return frames !== '' && frames === framesOf(other).join();
}

function framesOf({ stack = '' }: CallSite): string[] {
  return stack
    .split('\n')
    .filter((line) => /^\s+at /.test(line) && !NODE_FRAME.test(line))
    .filter((line) => !line.includes(SIMULATOR) || line.includes('.test.'))
    .map((line) => line.trim());
}

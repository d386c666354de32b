/** An exception fails only the request that caused it. */
import { InvariantError, type ClientRuntime, type Runtime } from '../base/runtime/index.ts';

export type ProxyRuntime = ClientRuntime & Pick<Runtime, 'log'>;

/**
 * Logs an exception and returns it. A violated invariant must still stop the process, so it is
 * rethrown.
 */
export function logRequestError({ log }: ProxyRuntime, error: unknown, work: string): Error {
  if (error instanceof InvariantError || !(error instanceof Error)) throw error;
  log.write('error', `${work} failed in the proxy: ${error.stack ?? error.message}`);
  return error;
}

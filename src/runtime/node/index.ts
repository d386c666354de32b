/**
 * The real Runtime, over Node: the only place, beside the adapters of the real process, that may
 * touch clock, timers, randomness, network and disk.
 *
 * Reading order:
 * - `clock.ts` with `sleep.ts`, `random.ts` and `disk.ts`.
 * - The network of servers: `stream-binding.ts` and `connection.ts`, which make it fast, with
 *   `coalescing.ts`, `waiting-output.ts` and `early-input.ts`; then `network.ts` (with `bind-host.ts`). `cuttable-network.ts`
 *   shows a partition.
 * - `tls/`: the same network with TLS.
 * - `client.ts`: what a client needs, by documented interfaces alone, with `socket-connection.ts`.
 *   `idle-timers.ts` are for what stands beside one in its process.
 * - The process: `machine.ts` (what it may use), `heap.ts`, `compiled-code.ts`, `end.ts`,
 *   `line-output.ts` (logs), `run-record.ts` (how the last one ended), `needed-version.ts`.
 */
import type { Log, Network, Runtime } from '../ports.ts';
import { clock, processor, timers } from './clock.ts';
import { coalescing } from './coalescing.ts';
import { crypto } from './crypto.ts';
import { createDisk } from './disk.ts';
import { createLog, type LogOptions } from './log.ts';
import { listening, network } from './network.ts';
import { random } from './random.ts';

export { CuttableNetwork } from './cuttable-network.ts';
export { createDisk } from './disk.ts';
export type { LogOptions } from './log.ts';

export interface NodeRuntimeOptions {
  /** All paths of `disk` are below this directory. Default: the working directory. */
  dataDirectory?: string;
  /** Permissions of the files that it creates. Default: 0o640. */
  fileMode?: number;
  log?: LogOptions;
  /** Default: the process's own. */
  network?: Network | ((log: Log) => Network);
  /**
   * How long the process may do nothing at a time, in microseconds, so that requests of many clients
   * come together; only for one that does nothing but serve. Holds for all runtimes. Default: 0.
   */
  restUsMax?: number;
  /** Whether other processes may listen at the same addresses. Holds for all runtimes. Default: no. */
  sharesPorts?: boolean;
}

export function createRuntime(options: NodeRuntimeOptions = {}): Runtime {
  if (options.restUsMax !== undefined) coalescing.restMsMax = options.restUsMax / 1000;
  if (options.sharesPorts !== undefined) listening.isShared = options.sharesPorts;
  const log = createLog(options.log);
  const { network: given = network } = options;
  return {
    clock,
    timers,
    random,
    network: typeof given === 'function' ? given(log) : given,
    disk: createDisk(options.dataDirectory ?? '.', options.fileMode),
    crypto,
    processor,
    log,
  };
}

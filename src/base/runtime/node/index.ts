/**
 * The real Runtime, on Node. Apart from the adapters of the real process, only this folder may use
 * clocks, timers, randomness, network and disk directly.
 *
 * There are two network stacks. Servers use Node's internal stream handles, which cost less per
 * request. Clients use only documented APIs, so that they run on a service's own Node version.
 * `tls/` adds TLS to both.
 *
 * Start with `connection.ts` (servers), `client.ts` and `disk.ts`.
 */
import type { Log, Network, Runtime } from '../ports.ts';
import { clock, processor, timers } from './clock.ts';
import { coalescing } from './coalescing.ts';
import { crypto } from './crypto.ts';
import { createDisk } from './disk.ts';
import { pages } from './pages.ts';
import { createLog, type LogOptions } from './log.ts';
import { loneReads } from './lone-reads.ts';
import { listening, network } from './network.ts';
import { random } from './random.ts';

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
   * The longest pause with which the event loop coalesces requests, in microseconds. Only for a
   * dedicated server process. Applies to all of its runtimes. Default: 0.
   */
  restUsMax?: number;
  /** Whether to listen with `SO_REUSEPORT`. Applies to all runtimes. Default: false. */
  sharesPorts?: boolean;
}

export function createRuntime(options: NodeRuntimeOptions = {}): Runtime {
  if (options.restUsMax !== undefined) {
    coalescing.restMsMax = options.restUsMax / 1000;
    loneReads.isOn = true;
  }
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
    pages,
    log,
  };
}

/**
 * Base class for clients that add jobs to a key and consume them. Sends their calls and tracks
 * their writes.
 */
import type { CachectlError } from '../../../model/index.ts';
import type { Reply } from '../../../base/resp/index.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import { Router } from '../../../sdk/nodes/router.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { isRefused } from './client.ts';
import type { KeyRead } from './key-history.ts';
import type { QuotaChecker } from './quota-checker.ts';
import type { TrackedWrite } from './shard-checker.ts';
import type { Account } from './tenants.ts';

export interface JobOptions {
  readonly simulation: Simulation;
  readonly name: string;
  readonly account: Account;
  readonly seeds: readonly Address[];
  readonly timeoutMs: number;
  readonly quotas: Pick<QuotaChecker, 'called'> | undefined;
  /** Whether jobs may be added now. */
  isOpen(): boolean;
  /** Whether no more jobs will be added. */
  isOver(): boolean;
  onAcknowledged(write: TrackedWrite, key: string): void;
}

export const PACE_MS = 70;
const CONNECT_TIMEOUT_MS = 1000;
const CALLS_MAX = 10;

export type Outcome =
  | { readonly kind: 'reply'; readonly reply: Reply }
  /** Definitely not executed. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

/** Why a read must see a write, or undefined if the write may have been lost by then. */
export type WhyKept = (write: TrackedWrite, read: KeyRead) => string | undefined;

export abstract class JobClient {
  readonly key: string;
  readonly account: Account;
  protected readonly options: JobOptions;
  readonly #keyId: string;

  constructor(options: JobOptions, what: string) {
    this.options = options;
    this.account = options.account;
    this.key = `${options.name}:${what}`;
    this.#keyId = `${options.account.number}/${this.key}`;
  }

  /** Starts the client. It shares its process with other clients. */
  abstract run(runtime: Runtime): void;

  /** Why it has not finished, or undefined once all jobs are consumed. */
  abstract get pending(): string | undefined;

  /** The violation, if any. Valid once the client has finished. */
  abstract fault(whyKept: WhyKept): string | undefined;

  /** Opens a dedicated router, retrying until it connects. */
  protected withRouter(runtime: Runtime, use: (router: Router) => void): void {
    const { seeds, account } = this.options;
    const credentials = account.number === 0 ? undefined : { tenant: account.name, secret: 'any' };
    const common = { seeds, credentials, connectTimeoutMs: CONNECT_TIMEOUT_MS };
    const router = new Router(runtime, { ...common, callsPerNodeMax: CALLS_MAX });
    const open = (): void =>
      router.open((error) => {
        if (error === undefined) use(router);
        else runtime.timers.after(PACE_MS, open);
      });
    open();
  }

  protected newWrite(value: string | undefined): TrackedWrite {
    const { account, simulation } = this.options;
    return {
      value,
      calledAtUs: simulation.queue.nowUs,
      returnedAtUs: undefined,
      isRefused: false,
      promised: account.promised,
      keyId: this.#keyId,
      place: undefined,
      loss: undefined,
    };
  }

  protected acknowledge(write: TrackedWrite): void {
    write.returnedAtUs = this.options.simulation.queue.nowUs;
    this.options.onAcknowledged(write, this.key);
  }

  protected call(router: Router, args: readonly string[], done: (outcome: Outcome) => void): void {
    this.options.quotas?.called(this.options.account.name);
    const fail = (error: CachectlError): void =>
      done({ kind: isRefused(error) ? 'refused' : 'unknown' });
    const succeed = (reply: Reply): void => done({ kind: 'reply', reply });
    router.call(this.key, args, this.options.timeoutMs, succeed, fail);
  }
}

/** A workload's connection: it logs in, sends batches of requests, and follows redirections. */
import type { Runtime } from '../../../../base/runtime/index.ts';
import { nodeAddress } from '../parts.ts';
import { Line } from '../replies/line.ts';
import type { Plain } from '../replies/questions.ts';

export interface TenantConnectionOptions {
  /** `tenant` or `tenant:user`. Any secret is accepted. */
  readonly login: string;
  /** Tried in turn, until one redirects to another. */
  readonly hosts: readonly string[];
  readonly onMessage?: (message: readonly Plain[]) => void;
}

/** Errors are strings that start with `-`. */
export const isError = (reply: Plain | undefined, code = ''): reply is string =>
  typeof reply === 'string' && reply.startsWith(`-${code}`);

export class TenantConnection {
  /** Where it is connected, or connects next. */
  host: string;
  readonly #runtime: Runtime;
  readonly #options: TenantConnectionOptions;
  #line: Line | undefined;
  #batches = 0;

  constructor(runtime: Runtime, options: TenantConnectionOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.host = options.hosts[0];
  }

  /** Whether it has logged in; otherwise it connects, and the caller asks again later. */
  connect(): boolean {
    const { login, hosts, onMessage } = this.#options;
    this.#line ??= new Line(this.#runtime, {
      name: login,
      address: nodeAddress(this.host),
      greeting: [{ args: ['AUTH', login, 'any'], isAnswer: () => true }],
      mayBeEnded: true,
      isForMe: (message) => {
        onMessage?.(message);
        return onMessage !== undefined;
      },
      onMoved: (_question, host) => {
        this.close();
        this.host = host;
      },
      onClose: () => {
        this.#line = undefined;
        this.#batches = 0;
        this.host = hosts[(hosts.indexOf(this.host) + 1) % hosts.length];
      },
    });
    return this.#line.isReady;
  }

  /** Whether a batch is waiting for replies. */
  get isBusy(): boolean {
    return this.#batches > 0;
  }

  /** Calls `done` with all replies, unless the connection ends or is redirected first. */
  send(
    requests: ReadonlyArray<readonly string[]>,
    done: (replies: readonly Plain[]) => void = () => {},
  ): void {
    if (this.#line === undefined) return;
    const replies: Plain[] = [];
    const isAnswer = (reply: Plain): boolean => {
      if (replies.push(reply) < requests.length) return true;
      this.#batches -= 1;
      done(replies);
      return true;
    };
    this.#batches += 1;
    this.#line.send(requests.map((args) => ({ args, isAnswer, takesErrors: true })));
  }

  close(): void {
    this.#line?.close();
  }
}

/** A client of the admin API, which sends each operation to the meta leader. */
import { userInfo } from 'node:os';
import { CachectlError, type ErrorCode } from '../../model/errors.ts';
import type { OperationInput, OperationName, OperationOutput } from '../../meta/admin/index.ts';
import { isRead } from '../../meta/admin/reads.ts';
import { RpcClient, TLS_REQUIRED } from '../../rpc/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import { random } from '../../base/runtime/node/random.ts';
import { ask, callPeers } from './ask.ts';
import type { ClusterTarget } from './cluster-target.ts';
import { rememberPeers } from './contexts.ts';
import { addresses } from '../input/kinds.ts';
import { pause } from '../output/pause.ts';
import { withProgress } from '../output/progress.ts';
import { networkTo } from './target-network.ts';

const CONNECT_MS_MAX = 2000;
const REPORT_POLL_MS = 200;

export class AdminClient {
  readonly #target: ClusterTarget;
  readonly #timeoutMs: number;
  #client: Promise<RpcClient> | undefined;

  /** @param timeoutMs for each call, including the connection */
  constructor(target: ClusterTarget, timeoutMs: number) {
    this.#target = target;
    this.#timeoutMs = timeoutMs;
  }

  async #connect(): Promise<RpcClient> {
    const { addresses: asked, reached, token, tlsCa } = this.#target;
    const network = await networkTo(tlsCa);
    const connectTimeoutMs = Math.min(CONNECT_MS_MAX, this.#timeoutMs);
    const options = { addresses: asked, reached, token, connectTimeoutMs };
    return new RpcClient({ clock, timers, network, random }, options);
  }

  /** @throws {CachectlError} */
  async ask<Name extends OperationName>(
    name: Name,
    input: OperationInput<Name>,
  ): Promise<OperationOutput<Name>> {
    const body = isRead(name) ? input : { actor: userName(), ...input };
    const client = await (this.#client ??= this.#connect());
    const output = await withProgress(
      `waiting for the meta peers (${describeTarget(this.#target)})`,
      () => this.#onceReported(() => ask(client, name, body, this.#timeoutMs)),
    ).catch((error: CachectlError) => {
      throw olderPeers(error) ?? withTargetHint(error, this.#target);
    });
    const { context } = this.#target;
    if (context !== undefined && client.learned.length > 0) {
      rememberPeers(context, addresses.format(client.learned));
    }
    return output;
  }

  /** Repeats a call that was refused because nodes that have just joined are yet to report. */
  async #onceReported<Output>(call: () => Promise<Output>): Promise<Output> {
    const endUs = clock.monotonicUs() + this.#timeoutMs * 1000;
    for (;;) {
      try {
        return await call();
      } catch (error) {
        const isEarly =
          error instanceof CachectlError && error.details?.['isAwaitingReports'] === true;
        if (!isEarly || clock.monotonicUs() >= endUs) throw error;
        await pause(REPORT_POLL_MS);
      }
    }
  }

  /** Calls an idempotent method that is not part of the admin API. @throws {CachectlError} */
  async call(method: string, body: unknown): Promise<unknown> {
    return callPeers(await (this.#client ??= this.#connect()), method, body, this.#timeoutMs, true);
  }

  close(): void {
    void this.#client?.then(
      (client) => client.close(),
      () => undefined,
    );
  }
}

/** In a container, the user id often has no name. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return `uid ${process.getuid?.()}`;
  }
}

/** The errors with which earlier releases reject an unknown operation or field. */
const OLDER: Partial<Record<ErrorCode, RegExp>> = {
  ERR_CACHECTL_NOT_FOUND: /^there is no operation ('.*')$/,
  ERR_CACHECTL_VALUE: /\bUnrecognized keys?: (.*)$/,
};

/**
 * The CLI sends only operations and fields that its own release supports, so a peer that rejects
 * one as unknown runs an earlier release.
 */
function olderPeers({ code, message }: CachectlError): CachectlError | undefined {
  const unknown = OLDER[code]?.exec(message)?.[1];
  if (unknown === undefined) return undefined;
  const reason = `the meta peers are older than this CLI and do not support ${unknown}`;
  return new CachectlError('ERR_CACHECTL_OLDER', reason);
}

function describeTarget({ addresses: asked, context }: ClusterTarget): string {
  const place = addresses.format(asked);
  return context === undefined ? place : `context '${context}': ${place}`;
}

/** Adds a hint that names the target, if a wrong target may be the cause. */
function withTargetHint(error: CachectlError, target: ClusterTarget): CachectlError {
  const hint = hintFor(error, target);
  if (hint === undefined) return error;
  const { code, details, cause } = error;
  return new CachectlError(code, error.message, {
    hint,
    ...(cause === undefined ? {} : { cause }),
    ...(details === undefined ? {} : { details }),
  });
}

function hintFor(
  { code, hint, message }: CachectlError,
  target: ClusterTarget,
): string | undefined {
  const { context } = target;
  if (message.endsWith(TLS_REQUIRED)) {
    return "Pass the cluster's CA certificate with --tls-ca or CACHECTL_TLS_CA, or save it with: cachectl context add --tls-ca";
  }
  if (code === 'ERR_CACHECTL_AUTH') {
    const whose = context === undefined ? 'the meta peers' : `the context '${context}'`;
    return `Set CACHECTL_ADMIN_TOKEN to the token of ${whose}.`;
  }
  if (hint !== undefined) return hint;
  if (code !== 'ERR_CACHECTL_CONNECT' && code !== 'ERR_CACHECTL_TIMEOUT') return undefined;
  if (context !== undefined) {
    return `Tried: ${describeTarget(target)}. For another cluster, pass --context or --meta.`;
  }
  // The message names only the last address tried.
  const asked = target.addresses.length > 1 ? `Tried: ${describeTarget(target)}. ` : '';
  return `${asked}Specify the meta peers with --meta, CACHECTL_META or a context. To start a local cluster: cachectl dev`;
}

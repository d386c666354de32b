/**
 * One client's current block, and the retry of its request once the block has ended.
 *
 * A client has at most one block, and is in the node's `BlockedClients` exactly while it has one.
 * A request that blocks again, while it is blocked or being retried, keeps its `Retry`.
 */
import { giveBytes, invariant, POOLED_BYTES_MAX } from '../../base/runtime/index.ts';
import type { RequestArguments } from '../request/request.ts';
import type { Block, Blocked, BlockReason, Retry } from './blocked-clients.ts';

interface BlockHost<Client> {
  readonly blocked: {
    add(client: Client, block: Block, retry: Retry): Blocked;
    remove(client: Client, blocked: Blocked): void;
  };
  readonly executor: { execute(client: Client, request: RequestArguments): void };
  readonly turn: { afterReplies(run: () => void): void };
}

export class ClientBlock<Client> {
  readonly #node: BlockHost<Client>;
  /** Only passed on to the node. */
  readonly #client: Client;
  #current: Blocked | undefined;
  #retry: Retry | undefined;
  #overdue: BlockReason | undefined;

  constructor(node: BlockHost<Client>, client: Client) {
    this.#node = node;
    this.#client = client;
  }

  /** Undefined unless the client is blocked. */
  get current(): Blocked | undefined {
    return this.#current;
  }

  /** See `Session.retry`. */
  get retry(): Retry | undefined {
    return this.#retry;
  }

  /** See `Session.overdue`. */
  get overdue(): BlockReason | undefined {
    return this.#overdue;
  }

  /** Whether the blocked request has been executed, or is being executed. */
  get owesReply(): boolean {
    const block = this.#current?.block;
    return block !== undefined && (block.request === undefined || block.reason === 'reply');
  }

  /**
   * Replaces any current block.
   *
   * @param isAlone whether the request arrived alone, not in a pipeline
   */
  begin(block: Block, isAlone: boolean): void {
    const retry = this.#current?.retry ??
      this.#retry ?? {
        isAlone,
        isAdmitted: false,
        commandDeadlineMs: undefined,
        overdue: undefined,
      };
    this.end();
    this.#current = this.#node.blocked.add(this.#client, block, retry);
  }

  end(): void {
    const blocked = this.#current;
    if (blocked === undefined) return;
    this.#current = undefined;
    this.#node.blocked.remove(this.#client, blocked);
  }

  /** A connection that is being closed must not be handed an element any more. */
  endWaitForKey(): void {
    if (this.#current?.reason === 'key') this.end();
  }

  /** Ends the block of a request that is still to be executed, and frees its buffer. */
  dropRequest(): void {
    const block = this.#current?.block;
    if (block?.request === undefined || block.reason === 'reply') return;
    const { buffer, byteLength } = block.request.argumentBytes;
    this.end();
    if (byteLength > POOLED_BYTES_MAX && buffer instanceof ArrayBuffer)
      this.#node.turn.afterReplies(() => giveBytes(new Uint8Array(buffer)));
  }

  /** Records a timeout. Ignored if the reason differs. */
  markOverdue(reason: BlockReason): void {
    if (this.#current?.reason === reason) this.#current.retry.overdue = reason;
  }

  /** Executes the request of a block that has ended. */
  executeAgain({ block: { request }, retry }: Blocked): void {
    invariant(request !== undefined, 'a retried block has no request');
    invariant(this.#current === undefined, 'a request is retried while still blocked');
    this.#retry = retry;
    this.#overdue = retry.overdue;
    this.#node.executor.execute(this.#client, request);
    this.#retry = undefined;
  }

  /** Call when a batch has executed its requests. */
  endBatch(): void {
    this.#overdue = undefined;
  }

  /** Call when a batch has thrown. */
  abortBatch(): void {
    this.#retry = this.#overdue = undefined;
  }
}

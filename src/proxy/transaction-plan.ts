/** Analyzes a transaction before the proxy sends it to a node. */
import { Arguments, type Command, type Session, type Transaction } from '../node/index.ts';
import { encodeRequest } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { trackedKeys } from './client-reply.ts';
import { HANDLING_RULES } from './handling.ts';
import { writeRequest } from './request.ts';
import type { Script } from './script-texts.ts';
import type { Scripts } from './scripts.ts';

export interface Publication {
  /** Its place in the transaction. */
  readonly index: number;
  readonly isOfShard: boolean;
  readonly channel: Uint8Array;
}

export interface TransactionPlan {
  /** From `MULTI` to `EXEC`. */
  readonly request: Uint8Array;
  /** Whether it may use a shared connection. */
  readonly isStateless: boolean;
  readonly scripts: readonly Script[];
  readonly trackedKeys: readonly Uint8Array[];
  readonly publications: readonly Publication[];
  /** Its `INFO`s, whose replies the proxy replaces with those for the whole cluster. */
  readonly infos: ReadonlyArray<{
    readonly index: number;
    readonly request: ReturnType<Arguments['keep']>;
  }>;
  /** The places of its `WAIT`s. */
  readonly waits: readonly number[];
  /** Its `SELECT`s; none if all of them name the database that the client is in. */
  readonly selections: ReadonlyArray<{ readonly index: number; readonly database: number }>;
}

/**
 * The first command that a node cannot execute for the client, since it is about the client's
 * connection.
 */
export function connectionCommandIn(transaction: Transaction): string | undefined {
  for (let index = 0; index < transaction.count && !transaction.isOnKeys; index++) {
    transaction.seek(index);
    const { fullName, proxy, isStateless, hasKeys, isOfChannels } = transaction.command;
    // Nothing blocks in a transaction, and `EXEC` ends all watches.
    const isHarmless = isStateless || (hasKeys && !isOfChannels) || proxy === 'unwatch';
    if (!isHarmless && proxy !== 'select' && !asksNodes(transaction.command)) return fullName;
  }
  return undefined;
}

/** Whether a command without keys needs a node all the same. */
const asksNodes = ({ isScript, proxy }: Command): boolean =>
  isScript || proxy === 'info' || HANDLING_RULES[proxy].queues === 'one-node';

export function needsNode(transaction: Transaction): boolean {
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    if (asksNodes(transaction.command)) return true;
  }
  return false;
}

/** @param isTracked whether the client gets invalidations for the keys that it reads */
export function planOf(
  session: Session,
  transaction: Transaction,
  known: Scripts,
  isTracked: boolean,
): TransactionPlan {
  const out = new OutputBuffer(transaction.bytes);
  const request = new Arguments();
  const scripts: Script[] = [];
  const tracked: Uint8Array[][] = [];
  const publications: Publication[] = [];
  const selections: Array<TransactionPlan['selections'][number]> = [];
  const infos: Array<TransactionPlan['infos'][number]> = [];
  const waits: number[] = [];
  let asksForLease = false;
  encodeRequest(out, ['MULTI']);
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    writeRequest(out, request.load(transaction));
    asksForLease ||= command.proxy === 'lease';
    if (isTracked) tracked.push(trackedKeys(request, command));
    if (command.isScript) {
      scripts.push(...known.neededFor(session, request, command));
    } else if (command.proxy === 'script-load') {
      known.learn(session, request.copy(2));
    } else if (command.proxy === 'info') {
      infos.push({ index, request: request.keep() });
    } else if (command.proxy === 'wait') {
      waits.push(index);
    } else if (command.proxy === 'select') {
      selections.push({ index, database: Number(request.text(1)) });
    } else if (command.proxy === 'publish') {
      const channel = request.bytes.slice(request.starts[1], request.ends[1]);
      publications.push({ index, isOfShard: command.isOfChannels, channel });
    }
  }
  encodeRequest(out, ['EXEC']);
  const leaves = selections.some(({ database }) => database !== session.database);
  return {
    ...{ request: out.view(), scripts, trackedKeys: tracked.flat(), publications, infos, waits },
    isStateless: !leaves && !asksForLease,
    selections: leaves ? selections : [],
  };
}

/**
 * A connection keeps receiving data after its last command: messages, monitored commands, hot keys, or
 * the element that a blocking command waits for. When its rights change, the commands that started
 * these are checked again.
 *
 * As in Redis, a subscriber that has lost a channel is disconnected, and a blocked client gets `NOPERM`.
 */
import { DEFAULT_TENANT } from '../../model/index.ts';
import { announceStall, type LongStallHost } from '../exec/stalls.ts';
import type { CommandTable } from '../exec/command-table.ts';
import { subcommandOf } from '../exec/refusal.ts';
import { Arguments, requestOf } from '../request/request.ts';
import type { Session } from '../connection/session.ts';
import { CHANNEL_KINDS } from '../connection/subscriptions.ts';
import { denialFor } from './rights.ts';

interface Listeners {
  has(session: Session): boolean;
  remove(session: Session): void;
}

export interface ReviewHost extends LongStallHost {
  readonly table: Pick<CommandTable, 'find'>;
  readonly monitors: Listeners;
  readonly hotKeys: { readonly followers: Listeners };
  readonly pubSub: { leave(session: Session): void };
  readonly clients: { end(session: Session, text: string): void };
}

const REVOKED = 'NOPERM the permission to receive these messages was revoked';

/** To be called after a connection's user, tenant or authentication has changed. */
export function reviewRights(node: ReviewHost, session: Session): void {
  const { monitors, hotKeys, pubSub, table } = node;
  const maySend = (...words: string[]): boolean =>
    hasRightTo(table, session, new Arguments().load(requestOf(words)));
  if (hotKeys.followers.has(session) && !maySend('hotkeys', 'follow')) {
    hotKeys.followers.remove(session);
  }
  const { names } = session.subscriptions ?? {};
  const [channel, pattern, shardChannel] = CHANNEL_KINDS.map((kind) => [...(names?.[kind] ?? [])]);
  announceStall(node, channel.length + pattern.length + shardChannel.length);
  const mayListen =
    (!monitors.has(session) || maySend('monitor')) &&
    channel.every((name) => maySend('subscribe', name)) &&
    pattern.every((name) => maySend('psubscribe', name)) &&
    shardChannel.every((name) => maySend('ssubscribe', name));
  if (!mayListen) {
    monitors.remove(session);
    pubSub.leave(session);
    node.clients.end(session, REVOKED);
    return;
  }
  const { reason, request } = session.blocked?.block ?? {};
  if (request === undefined || (reason !== 'key' && reason !== 'fill-lease')) return;
  // Admission refuses it. One that is still allowed keeps its place in the queue.
  if (!hasRightTo(table, session, new Arguments().load(request))) session.resume(reason);
}

/** Whether admission's checks of identity and rights would pass. Replies and logs nothing. */
export function hasRightTo(
  table: ReviewHost['table'],
  { authenticated, namespace, user }: Session,
  request: Arguments,
): boolean {
  const container = table.find(request.bytes, request.starts[0], request.ends[0]);
  const command = container && subcommandOf(request, container);
  if (command === undefined || !authenticated) return false;
  const tenant = namespace?.tenant.record.name ?? DEFAULT_TENANT;
  return denialFor(tenant, user, request, command) === undefined;
}

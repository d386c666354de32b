/** Commands that only proxies send: to a node, or to each other. */
import { writeInteger } from '../../base/resp/index.ts';
import {
  CARRY_DETACH,
  CARRY_INVALIDATE,
  CARRY_LISTENERS,
  CARRY_PRIMARIES,
  CARRY_SENTINEL,
} from '../routing/proxied.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from '../exec/call.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';

/** For each namespace. Each takes a connection, and the proxy sends all requests behind it again. */
const OVERTAKEN_MAX = 4;

function mayOvertake({ blocked, namespace }: Session, node: NodeParts): boolean {
  if (blocked?.block.mayBeOvertaken !== true) return false;
  const isOvertaken = (it: Session): boolean => it.isDetached && it.namespace === namespace;
  return [...node.blocked.of('namespace')].filter(isOvertaken).length < OVERTAKEN_MAX;
}

function detach(call: Call, node: NodeParts): void {
  const session = node.sessions.get(Number(call.text(1)));
  if (session?.origin.kind !== 'proxy') return call.null();
  const reason = session.blocked?.reason;
  const isStalled = reason === 'steps' || reason === 'memory' || session.isDetached;
  if (isStalled || mayOvertake(session, node)) writeInteger(call.out, session.detach());
  else if (reason === 'namespace' || session.noted.awaitsAck) call.ok();
  else if (session.input.takeProgress() && session.reader.hasUnfinished) call.ok();
  else call.null();
}

function invalidate(call: Call, node: NodeParts): void {
  const listener = node.sessions.get(Number(call.text(1)));
  const isThere = node.tracking.canListen(listener, call.session);
  if (isThere && call.count > 2) {
    const keys = Array.from({ length: call.count - 3 }, (_, index) => call.copy(index + 3));
    node.tracking.deliver(listener, call.is(2, 'all') ? undefined : keys);
  }
  writeInteger(call.out, isThere ? 1 : 0);
}

function listeners(call: Call, node: NodeParts): void {
  const kind = call.is(1, 'shard') ? 'shardChannel' : 'channel';
  writeInteger(call.out, node.pubSub.listeners(call.session, kind, call.copy(2)));
}

function primaries(call: Call): void {
  call.session.route.primariesEpoch = Number(call.text(1));
  call.ok();
}

function sentinelReport(call: Call, { proxyHook }: NodeParts): void {
  if (proxyHook === undefined) call.fail('ERR this is not a proxy');
  else proxyHook.sentinel.report(call);
}

function forProxies(
  spec: Pick<NodeCommand, 'name' | 'arity' | 'summary' | 'syntax' | 'complexity'>,
  run: (call: Call, node: NodeParts) => void,
): NodeCommand {
  return {
    ...spec,
    flags: ['noscript', 'loading', 'stale', 'fast', 'skip_monitor'],
    categories: ['connection'],
    group: 'cluster',
    proxy: 'refused',
    isSentByProxy: true,
    run: (call, node) => {
      if (call.session.origin.kind === 'proxy') run(call, node);
      else call.fail('NOPERM only proxies of this cluster may run this command');
    },
  };
}

export const PROXY_COMMANDS: readonly NodeCommand[] = [
  forProxies(
    {
      name: CARRY_DETACH,
      arity: 2,
      summary:
        'For proxies: stops reading a connection that a slow command stalls, and returns how many requests were read. OK: it is receiving a request, or waits for replicas or a lock.',
      syntax: 'client-id',
      complexity: 'O(1)',
    },
    detach,
  ),
  forProxies(
    {
      name: CARRY_INVALIDATE,
      arity: -2,
      summary:
        'For proxies: passes an invalidation to a client, and returns whether it is connected.',
      syntax: 'client-id [ALL | KEYS key [key ...]]',
      complexity: 'O(N) with N keys',
    },
    invalidate,
  ),
  forProxies(
    {
      name: CARRY_LISTENERS,
      arity: 3,
      summary: 'For proxies: returns how many subscriptions here match a channel.',
      syntax: '<ALL | SHARD> channel',
      complexity: 'O(N) with N patterns',
    },
    listeners,
  ),
  forProxies(
    {
      name: CARRY_PRIMARIES,
      arity: 2,
      summary:
        'For proxies: later commands on all keys fail unless a primary last changed in this epoch.',
      syntax: 'epoch',
      complexity: 'O(1)',
    },
    primaries,
  ),
  forProxies(
    {
      name: CARRY_SENTINEL,
      arity: 1,
      summary:
        "For proxies: returns this proxy's addresses, and whether it takes Sentinel clients.",
      syntax: '',
      complexity: 'O(N) with N shards',
    },
    sentinelReport,
  ),
];

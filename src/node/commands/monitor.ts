/** `MONITOR`: see `Monitors`. */
import type { Call } from '../exec/call.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';

function monitor(call: Call, node: NodeParts): void {
  const { session } = call;
  if (node.atomic.isRunning) {
    call.fail("ERR MONITOR isn't allowed for DENY BLOCKING client");
    return;
  }
  node.monitors.add(session);
  call.ok();
}

export const MONITOR_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'monitor',
    arity: 1,
    flags: ['admin', 'noscript', 'loading', 'stale'],
    group: 'server',
    summary: 'Streams every command that this node executes.',
    since: '1.0.0',
    complexity: 'O(N) with N bytes of requests',
    syntax: '',
    proxy: 'monitor',
    needsAllKeys: true,
    run: monitor,
  },
];

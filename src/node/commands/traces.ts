/** `TRACE.PARENT`: attaches a client's next command to a trace. */
import { parseTraceParent } from '../../model/index.ts';
import type { Call } from '../exec/call.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';

function parent(call: Call, node: NodeParts): void {
  const context = parseTraceParent(call.text(1));
  if (context === undefined) call.fail('ERR traceparent is not valid W3C Trace Context');
  else call.replyInteger(node.traces.expect(call.session, context) ? 1 : 0);
}

export const TRACE_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'trace.parent',
    arity: 2,
    flags: ['noscript', 'loading', 'stale', 'fast'],
    group: 'connection',
    summary:
      "Makes this client's next command a part of a trace. Returns 1, or 0 if the node exports no spans.",
    complexity: 'O(1)',
    syntax: 'traceparent',
    isAtOnce: true,
    proxy: 'local',
    run: parent,
  },
];

/** `SHUTDOWN` and `DEBUG SLEEP`. */
import { REPLIES, writeEncoded } from '../../base/resp/index.ts';
import { isLoopback } from '../../model/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';

const group = 'server';
const SLEEP_SECONDS_MAX = 3600;

/** Sends no reply on success: the connection just closes. */
function shutdown(call: Call, node: NodeParts): void {
  const words = Array.from({ length: call.count - 1 }, (_, index) => call.word(index + 1));
  const { onShutdown, savesAtShutdown = false } = node.options;
  if (words.includes('abort') && words.length === 1) {
    call.fail('ERR No shutdown in progress.');
  } else if (words.some((word) => !['nosave', 'save', 'now', 'force'].includes(word))) {
    call.fail(ERRORS.syntax);
  } else if (words.includes('save') && words.includes('nosave')) {
    call.fail(ERRORS.syntax);
  } else if (words.includes('save') && !savesAtShutdown) {
    call.fail('ERR persistence is not supported: use SHUTDOWN NOSAVE');
  } else if (onShutdown === undefined) {
    call.fail('ERR Errors trying to SHUTDOWN. Check logs.');
  } else {
    call.session.block({ reason: 'shutdown' });
    node.runtime.log.write('info', 'a client sent SHUTDOWN');
    const isSaveWanted = !words.includes('nosave');
    if (!isSaveWanted && node.warmRestart !== undefined) node.warmRestart.isSaveWanted = false;
    onShutdown(isSaveWanted);
  }
}

/** Pauses clients only. The node keeps running, so that it is not failed over. */
function sleep(call: Call, node: NodeParts): void {
  const { session } = call;
  if (node.atomic.isRunning) {
    call.fail(ERRORS.notInTransaction);
    return;
  }
  const seconds = Number(call.text(2));
  if (!(seconds >= 0 && seconds <= SLEEP_SECONDS_MAX)) {
    call.fail(ERRORS.notFloat);
    return;
  }
  const milliseconds = Math.ceil(seconds * 1000);
  node.pause.begin(node.nowMs + milliseconds, true);
  const onTimeout = (): void => session.answer('sleep', (out) => writeEncoded(out, REPLIES.ok));
  session.block({ reason: 'sleep', timeoutMs: milliseconds, onTimeout });
}

function mayDebug({ session }: Call, node: NodeParts): boolean {
  const { debugCommand = 'no' } = node.options;
  if (debugCommand === 'local') return isLoopback(session.connection.remote.host);
  return debugCommand === 'yes';
}

const NOT_ALLOWED =
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run ' +
  'it from a local connection, otherwise you need to set this option in the configuration file, and ' +
  'then restart the server.';

function debug(call: Call, node: NodeParts): void {
  if (!mayDebug(call, node)) call.fail(NOT_ALLOWED);
  else if (call.is(1, 'sleep') && call.count === 3) sleep(call, node);
  else call.failSubcommand();
}

export const SHUTDOWN_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'shutdown',
    arity: -1,
    flags: ['admin', 'noscript', 'loading', 'stale', 'no_multi', 'allow_busy'],
    group,
    summary:
      'Shuts the node down gracefully, like SIGTERM: in a cluster it hands over its shards first. With --warm-restart it saves its data, unless NOSAVE is given.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]',
    notInTransaction: ERRORS.notInTransaction,
    proxy: 'local',
    needsAllKeys: true,
    run: shutdown,
  },
  {
    name: 'debug',
    arity: -2,
    flags: ['admin', 'noscript', 'loading', 'stale'],
    group,
    summary: 'Blocks the node for a time. Requires --enable-debug-command.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: 'SLEEP seconds',
    proxy: 'local',
    needsAllKeys: true,
    run: debug,
  },
];

/** `EVAL`, `EVALSHA` and `SCRIPT`. */
import { writeInteger } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { itemsFrom, overItems } from '../exec/items.ts';
import { parseInteger } from '../request/numbers.ts';
import { SHA_LENGTH, type FoundFunction, type Script } from '../scripts/index.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import type { Rest } from '../exec/work.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'scripting';
/** The keys follow the script and `numkeys`. */
const KEYS_START = 3;

function evalScript(call: Call, node: NodeParts, mayWrite: boolean): Rest {
  const keysEnd = readKeysEnd(call);
  if (keysEnd === undefined) return;
  const recent = node.scripts.findRecent(call, 1);
  return recent === undefined
    ? evalNew(call, node, keysEnd, mayWrite)
    : runScript(call, node, recent, keysEnd, mayWrite);
}

/** Separate, so that a known script allocates no closure. */
function evalNew(call: Call, node: NodeParts, keysEnd: number, mayWrite: boolean): Rest {
  const slot = slotOf(call, node, keysEnd);
  return node.scripts.withScript(call, 1, { slot, mayWrite }, (script) =>
    node.scripts.run(call, { script, mayWrite, keysStart: KEYS_START, keysEnd, slot }),
  );
}

function evalSha(call: Call, node: NodeParts, mayWrite: boolean): Rest {
  const isSha = call.length(1) === SHA_LENGTH;
  const keysEnd = isSha ? readKeysEnd(call) : call.count;
  if (keysEnd === undefined) return;
  const script = isSha ? find(call, node, 1) : undefined;
  if (script === undefined) call.fail('NOSCRIPT No matching script. Please use EVAL.');
  else return runScript(call, node, script, keysEnd, mayWrite);
}

function find(call: Call, node: NodeParts, index: number): Script | undefined {
  return node.scripts.find(call.session, call.bytes, call.starts[index], call.ends[index]);
}

/** The index after the last key; undefined after an error reply. */
export function readKeysEnd(
  call: Call,
  notInteger: string = ERRORS.notInteger,
): number | undefined {
  const keys = parseInteger(call.bytes, call.starts[2], call.ends[2]);
  if (Number.isNaN(keys)) call.fail(notInteger);
  else if (keys > call.count - KEYS_START) {
    call.fail("ERR Number of keys can't be greater than number of args");
  } else if (keys < 0) call.fail("ERR Number of keys can't be negative");
  else return KEYS_START + keys;
  return undefined;
}

export function runScript(
  call: Call,
  node: NodeParts,
  script: Script | FoundFunction,
  keysEnd: number,
  mayWrite: boolean,
): Rest {
  const slot = slotOf(call, node, keysEnd);
  return node.scripts.run(call, { script, mayWrite, keysStart: KEYS_START, keysEnd, slot });
}

/** Admission has routed it by its keys. In a single-slot namespace, it need not declare them. */
function slotOf({ slot, domain }: Call, node: NodeParts, keysEnd: number): number | undefined {
  return node.cluster !== undefined && (keysEnd > KEYS_START || domain.slot >= 0)
    ? slot
    : undefined;
}

function load(call: Call, node: NodeParts): Rest {
  return node.scripts.load(call, 2);
}

function exists(call: Call, node: NodeParts, from: number, to: number): number {
  for (let index = from; index < to; index++)
    writeInteger(call.out, find(call, node, index) === undefined ? 0 : 1);
  return 0;
}

function flush(call: Call, node: NodeParts): void {
  if (call.count > 3 || (call.count === 3 && !call.is(2, 'async') && !call.is(2, 'sync'))) {
    call.fail('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
    return;
  }
  node.scripts.flushFor(call.session);
  call.ok();
}

const flags = ['noscript', 'stale', 'skip_monitor', 'no_mandatory_keys', 'movablekeys'] as const;

/** A command that runs Lua. With a name that ends in `_ro` it is read-only. */
export function scriptCommand(
  name: string,
  subject: NonNullable<NodeCommand['counted']>['subject'],
  since: string,
  summary: string,
  run: (call: Call, node: NodeParts, mayWrite: boolean) => Rest,
): NodeCommand {
  const mayWrite = !name.endsWith('_ro');
  return {
    ...{ name, arity: -3, group, summary, since, mayBeSlow: true, isStateless: true },
    proxy: 'script',
    flags: mayWrite ? flags : ['readonly', ...flags],
    counted: { at: 2, access: mayWrite ? 'RW access update' : 'RO access', subject },
    complexity: 'Depends on the script.',
    syntax: `${subject} numkeys [key [key ...]] [arg [arg ...]]`,
    run: (call, node) => {
      // Monitors see it before the commands that it calls, and also if it is not found.
      if (node.monitors.isUsed) node.monitors.notify(call);
      return run(call, node, mayWrite);
    },
  };
}

const spec = subcommandsWith({ flags: ['noscript'], group, complexity: 'O(1)' });

const SUBCOMMANDS: readonly NodeCommand[] = [
  spec({
    name: 'load',
    arity: 3,
    flags: ['noscript', 'stale'],
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
    summary: 'Caches a script for EVALSHA; returns its SHA1.',
    since: '2.6.0',
    complexity: 'O(N) with N the length of the script',
    syntax: 'script',
    proxy: 'script-load',
    isSentByProxy: true,
    run: load,
  }),
  spec({
    name: 'exists',
    arity: -3,
    tips: ['request_policy:all_shards', 'response_policy:agg_logical_and'],
    summary: 'Checks which scripts are cached.',
    since: '2.6.0',
    syntax: 'sha1 [sha1 ...]',
    proxy: 'script-exists',
    run: overItems({ parse: itemsFrom(2), run: exists, reply: 'array' }),
  }),
  spec({
    name: 'flush',
    arity: -2,
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
    summary: "Removes all of the tenant's scripts.",
    since: '2.6.0',
    syntax: '[ASYNC|SYNC]',
    proxy: 'script-flush',
    run: flush,
  }),
  spec({
    name: 'kill',
    arity: 2,
    flags: ['noscript', 'allow_busy'],
    tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
    summary: "Stops the tenant's running scripts that have not written.",
    since: '2.6.0',
    syntax: '',
    proxy: 'kill',
    run: (call, node) => node.suspensions.kill(call, 'script'),
  }),
];

export const SCRIPT_COMMANDS: readonly NodeCommand[] = [
  scriptCommand('eval', 'script', '2.6.0', 'Executes a Lua script atomically.', evalScript),
  scriptCommand('evalsha', 'sha1', '2.6.0', 'Executes a cached script by its SHA1.', evalSha),
  scriptCommand(
    'eval_ro',
    'script',
    '7.0.0',
    'Read-only EVAL, also allowed on replicas.',
    evalScript,
  ),
  scriptCommand(
    'evalsha_ro',
    'sha1',
    '7.0.0',
    'Read-only EVALSHA, also allowed on replicas.',
    evalSha,
  ),
  container(
    { name: 'script', group, summary: 'Script cache commands.', since: '2.6.0' },
    SUBCOMMANDS,
  ),
];

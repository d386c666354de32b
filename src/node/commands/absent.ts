/**
 * Commands for Redis features that a node lacks: save files, modules and manual replication.
 * Consoles and admin tools send these first, and keep working if they get an accurate reply.
 */
import { writeArrayHeader, writeInteger, writeVerbatim } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { parseInteger } from '../request/numbers.ts';
import { REDIS_VERSION } from '../version.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'server';
const NOTHING_TO_SAVE =
  'ERR persistence is not supported while a node runs: take a backup with cachectl export, or ' +
  'keep the data across restarts with --warm-restart';

/** Redis also returns its start time if it has not saved since. */
function lastSave({ out }: Call, node: NodeParts): void {
  writeInteger(out, Math.floor(node.startedAtWallMs / 1000));
}

function replicaOf(call: Call, node: NodeParts): void {
  if (node.cluster !== undefined) {
    call.fail('ERR REPLICAOF not allowed in cluster mode.');
  } else if (call.is(1, 'no') && call.is(2, 'one')) {
    call.ok();
  } else {
    call.fail('ERR a standalone node cannot replicate: start it with --meta to have replicas');
  }
}

function waitAof(call: Call): void {
  const local = call.integerWithin(1, 0, 1);
  if (Number.isNaN(local)) return;
  const replicas = call.integerWithin(2, 0, 2 ** 31 - 1);
  if (Number.isNaN(replicas)) return;
  const timeoutMs = parseInteger(call.bytes, call.starts[3], call.ends[3]);
  if (Number.isNaN(timeoutMs)) call.fail('ERR timeout is not an integer or out of range');
  else if (timeoutMs < 0) call.fail('ERR timeout is negative');
  else if (local + replicas > 0) {
    const given = local > 0 ? 'numlocal' : 'numreplicas';
    call.fail(`ERR WAITAOF cannot be used when ${given} is set but appendonly is disabled.`);
  } else {
    writeArrayHeader(call.out, 2);
    writeInteger(call.out, 0);
    writeInteger(call.out, 0);
  }
}

const common = { group, complexity: 'O(1)' } as const;

function saving(name: string, arity: number, syntax: string, since: string): NodeCommand {
  return {
    ...common,
    name,
    arity,
    flags: ['admin', 'noscript', 'no_async_loading', ...(name === 'save' ? NO_MULTI : [])],
    summary: 'Not supported: data is saved only at shutdown, with --warm-restart.',
    since,
    syntax,
    ...(name === 'save' ? { notInTransaction: ERRORS.notInTransaction } : {}),
    proxy: 'local',
    run: (call) => call.fail(NOTHING_TO_SAVE),
  };
}

const NO_MULTI = ['no_multi'] as const;

function following(name: string, since: string): NodeCommand {
  return {
    ...common,
    name,
    arity: 3,
    flags: ['admin', 'noscript', 'stale', 'no_async_loading'],
    summary: 'Accepts only NO ONE, which has no effect: the meta peers assign replicas.',
    since,
    syntax: 'host port',
    proxy: 'local',
    run: replicaOf,
  };
}

const replyNone = ({ out }: Call): void => writeArrayHeader(out, 0);

const MODULE = subcommandsWith({ ...common, flags: ['admin', 'noscript'] });

export const ABSENT_COMMANDS: readonly NodeCommand[] = [
  {
    ...common,
    name: 'lastsave',
    arity: 1,
    flags: ['loading', 'stale', 'fast'],
    categories: ['admin', 'dangerous'],
    tips: ['nondeterministic_output'],
    summary:
      "Returns the node's start time in Unix seconds, because nothing is saved while it runs.",
    since: '1.0.0',
    syntax: '',
    proxy: 'local',
    run: lastSave,
  },
  saving('save', 1, '', '1.0.0'),
  saving('bgsave', -1, '[SCHEDULE]', '1.0.0'),
  saving('bgrewriteaof', 1, '', '1.0.0'),
  {
    ...common,
    name: 'waitaof',
    arity: 4,
    flags: [],
    categories: ['connection'],
    tips: ['request_policy:all_shards', 'response_policy:agg_min'],
    group: 'generic',
    summary:
      'Returns immediately, because there is no append-only file. Use WAIT to wait for replicas.',
    since: '7.2.0',
    syntax: 'numlocal numreplicas timeout',
    proxy: 'fan-out',
    run: waitAof,
  },
  following('replicaof', '5.0.0'),
  following('slaveof', '1.0.0'),
  {
    ...common,
    name: 'lolwut',
    arity: -1,
    flags: ['readonly', 'fast'],
    summary: 'Returns the Redis version that the node is compatible with.',
    since: '5.0.0',
    syntax: '[VERSION version]',
    proxy: 'local',
    run: ({ out, version }) => writeVerbatim(out, 'txt', `Redis ver. ${REDIS_VERSION}\n`, version),
  },
  container({ name: 'module', group, summary: 'Module commands.', since: '4.0.0' }, [
    MODULE({
      name: 'list',
      arity: 2,
      tips: ['nondeterministic_output_order'],
      summary: 'Returns an empty list: modules are not supported.',
      since: '4.0.0',
      syntax: '',
      proxy: 'local',
      run: replyNone,
    }),
  ]),
];

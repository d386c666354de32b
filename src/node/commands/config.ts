/** `CONFIG`: reads and changes parameters at run time. */
import { writeBulkText, writeMapHeader } from '../../base/resp/index.ts';
import { isOperator } from '../admission/rights.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { atOnce, isLongRequest, STEP_BYTES, type Rest, type Work } from '../exec/work.ts';
import { matcherOf } from './options/pattern.ts';
import type { NodeSettings } from '../settings.ts';
import { PARAMETERS, redisPolicyName, type Parameter } from '../parameters.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'server';

/** What a one-shard tenant may read: parameters by which libraries adapt to their server. */
const FOR_TENANTS: ReadonlySet<string> = new Set([
  ...['databases', 'maxmemory-policy', 'notify-keyspace-events', 'timeout', 'proto-max-bulk-len'],
  ...['cluster-enabled', 'save', 'appendonly'],
]);

function get(call: Call, node: NodeParts): Rest {
  const work = getInSteps(call, node);
  const isLarge = call.ends[call.count - 1] - call.starts[0] > STEP_BYTES;
  return isLarge || isLongRequest(call) ? work : atOnce(work);
}

function* getInSteps(call: Call, node: NodeParts): Work {
  const tenant = isOperator(call.session) ? undefined : call.session.namespace?.tenant.record;
  /** Lower-case name to displayed name. An exact name is echoed in the client's spelling. */
  const shown = new Map<string, string>();
  for (let i = 2; i < call.count; i++) {
    const pattern = call.copy(i);
    const isPattern = ['*', '?', '['].some((wildcard) => pattern.includes(wildcard));
    const matches = isPattern ? matcherOf(pattern, { ignoreCase: true }) : undefined;
    for (const { name } of PARAMETERS) {
      if (shown.has(name) || (tenant !== undefined && !FOR_TENANTS.has(name))) continue;
      if (matches?.(Buffer.from(name)) ?? call.is(i, name))
        shown.set(name, isPattern ? name : call.text(i));
    }
    yield;
  }
  writeMapHeader(call.out, shown.size, call.version);
  for (const parameter of PARAMETERS) {
    const name = shown.get(parameter.name);
    if (name === undefined) continue;
    writeBulkText(call.out, name);
    const isOwnPolicy = tenant !== undefined && parameter.name === 'maxmemory-policy';
    writeBulkText(call.out, isOwnPolicy ? redisPolicyName(tenant.policy) : parameter.read(node));
  }
}

/** Atomic: applies all parameters or none. */
function set(call: Call, node: NodeParts): void {
  if (call.count % 2 !== 0) {
    call.fail(ERRORS.syntax);
    return;
  }
  const changed = { ...node.settings };
  const seen = new Set<string>();
  for (let i = 2; i < call.count; i += 2) {
    const name = call.word(i);
    const parameter = PARAMETERS.find((known) => known.name === name);
    const problem = seen.has(name)
      ? 'duplicate parameter'
      : change(call, node, parameter, changed, i);
    if (parameter === undefined) {
      call.fail(`ERR Unknown option or number of arguments for CONFIG SET - '${call.quoted(i)}'`);
      return;
    }
    if (problem !== undefined) {
      call.fail(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${problem}`);
      return;
    }
    seen.add(name);
  }
  Object.assign(node.settings, changed);
  node.atomic.settings &&= changed;
  node.settingsChanged();
  call.ok();
}

/** Writes the value at `index + 1` to `settings`. Returns the reason if it is invalid. */
function change(
  call: Call,
  node: NodeParts,
  parameter: Parameter | undefined,
  settings: NodeSettings,
  index: number,
): string | undefined {
  const value = call.text(index + 1);
  if (parameter?.write !== undefined) return parameter.write(settings, value, node);
  if (parameter?.read(node) === value) return undefined;
  return `can't set immutable config: ${parameter?.instead}`;
}

function resetStat(call: Call, node: NodeParts): void {
  const { databases, requestTimes, stats, table } = node;
  stats.reset();
  requestTimes.reset();
  for (const command of table.all()) command.resetCounters();
  for (const domain of databases.default.values()) {
    if (domain.evicted > 0) databases.countLoss(databases.default);
    domain.hits = domain.misses = domain.expired = domain.expiredFields = 0;
    domain.evicted = domain.crowdedOut = 0;
  }
  call.ok();
}

function rewrite(call: Call, { options }: NodeParts): void {
  if (options.configFile === undefined)
    call.fail('ERR The server is running without a config file');
  else call.fail(`ERR a node never writes its config file: edit ${options.configFile}`);
}

const sub = subcommandsWith({
  flags: ['admin', 'noscript', 'loading', 'stale'],
  since: '2.0.0',
  complexity: 'O(1)',
  group,
});

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'get',
    arity: -3,
    summary: 'Returns the parameters whose names match.',
    syntax: 'parameter [parameter ...]',
    complexity: 'O(N) with N parameters',
    proxy: 'config-get',
    isForOneShardTenants: true,
    run: get,
  }),
  sub({
    name: 'set',
    arity: -4,
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
    summary: 'Sets parameters atomically.',
    syntax: 'parameter value [parameter value ...]',
    complexity: 'O(N) with N parameters; changing the policy takes 0.1 us a key',
    proxy: 'config-set',
    run: set,
  }),
  sub({
    name: 'resetstat',
    arity: 2,
    summary: 'Resets the counters that INFO shows.',
    syntax: '',
    complexity: 'O(1)',
    proxy: 'config-resetstat',
    run: resetStat,
  }),
  sub({
    name: 'rewrite',
    arity: 2,
    summary: 'Not supported: the node never writes its configuration file.',
    syntax: '',
    complexity: 'O(1)',
    proxy: 'local',
    run: rewrite,
  }),
];

export const CONFIG_COMMANDS: readonly NodeCommand[] = [
  container(
    { name: 'config', group, summary: 'Configuration commands.', since: '2.0.0' },
    SUBCOMMANDS,
  ),
];

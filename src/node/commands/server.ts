/** `INFO`, `TIME`, `ROLE`, `SLOWLOG` and `WAIT`. */
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeError,
  writeInteger,
  writeVerbatim,
} from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { atOnce, isLongRequest, STEP_ITEMS, type Rest, type Work } from '../exec/work.ts';
import { followersOf } from '../routing/topology.ts';
import { describeNode, isSectionName, masterFor } from '../introspection/info.ts';
import { parseInteger } from '../request/numbers.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'server';

function info(call: Call, node: NodeParts): Rest {
  const work = infoInSteps(call, node);
  return isLongRequest(call) ? work : atOnce(work);
}

function* infoInSteps(call: Call, node: NodeParts): Work {
  const asked = new Set<string>();
  for (let i = 1; i < call.count; i++) {
    const word = call.word(i);
    if (i === 1 || isSectionName(word)) asked.add(word);
    if (i % STEP_ITEMS === 0) yield;
  }
  writeVerbatim(call.out, 'txt', describeNode(node, call.session, [...asked]), call.version);
}

function time(call: Call, node: NodeParts): void {
  const nowUs = node.runtime.clock.wallUs();
  writeArrayHeader(call.out, 2);
  writeBulkText(call.out, `${Math.floor(nowUs / 1_000_000)}`);
  writeBulkText(call.out, `${nowUs % 1_000_000}`);
}

const SLOWLOG_COUNT = 10;

function slowlogGet(call: Call, node: NodeParts): void {
  if (call.count > 3) {
    call.failSubcommand();
    return;
  }
  const text = 'ERR count should be greater than or equal to -1';
  const count = call.count === 2 ? SLOWLOG_COUNT : call.integer(2, text);
  if (Number.isNaN(count)) return;
  if (count < -1) {
    call.fail(text);
    return;
  }
  const { entries } = node.slowLog;
  const shown = count === -1 ? entries : entries.slice(0, count);
  const { out } = call;
  writeArrayHeader(out, shown.length);
  for (const entry of shown) {
    writeArrayHeader(out, 6);
    writeInteger(out, entry.id);
    writeInteger(out, entry.atSeconds);
    writeInteger(out, entry.durationUs);
    writeArrayHeader(out, entry.arguments.length);
    for (const argument of entry.arguments) writeBulk(out, argument);
    writeBulkText(out, entry.address);
    writeBulkText(out, entry.clientName);
  }
}

function slowlogReset(call: Call, node: NodeParts): void {
  node.slowLog.entries = [];
  call.ok();
}

function wait(call: Call, node: NodeParts): void {
  const replicas = parseInteger(call.bytes, call.starts[1], call.ends[1]);
  const timeoutMs = parseInteger(call.bytes, call.starts[2], call.ends[2]);
  if (Number.isNaN(replicas)) {
    call.fail('ERR value is not an integer or out of range');
  } else if (Number.isNaN(timeoutMs)) {
    call.fail('ERR timeout is not an integer or out of range');
  } else if (timeoutMs < 0) {
    call.fail('ERR timeout is negative');
  } else {
    awaitReplicas(call, node, replicas, timeoutMs);
  }
}

const UNBLOCKED = 'UNBLOCKED client unblocked via CLIENT UNBLOCK';

/** A standalone node has no replicas, so it replies 0 at the timeout. */
function awaitReplicas(call: Call, node: NodeParts, count: number, timeoutMs: number): void {
  const { session } = call;
  let isHere = true;
  const answer = (write: (out: OutputBuffer) => void): void => {
    if (isHere) write(call.out);
    else session.answer('replicas', write);
  };
  let isAnswered = false;
  const onceWith = (write: (out: OutputBuffer) => void): void => {
    if (isAnswered) return;
    isAnswered = true;
    session.noted.endWait();
    answer(write);
  };
  const { durability } = node.cluster ?? {};
  const { writes, hasForwardedWrite } = session.noted.beginWait();
  // Of a forwarded write, this node knows only what its acknowledgement implies.
  const ack = session.namespace?.tenant.record.ack ?? 'primary';
  const most = hasForwardedWrite ? (durability?.replicasNeeded(ack) ?? 0) : Infinity;
  const once = (replicas: number): void =>
    onceWith((out) => writeInteger(out, Math.min(replicas, most)));
  // Transactions and scripts cannot block, so they get the current count.
  const wanted = node.atomic.isRunning || node.scripts.isRunning ? 0 : Math.min(count, most);
  const ends = (session.origin.isShared ? durability?.endsOfAll() : undefined) ?? writes;
  if (durability !== undefined) durability.wait(ends, wanted, timeoutMs, once);
  else if (wanted <= 0) once(0);
  else if (timeoutMs > 0) node.runtime.timers.after(timeoutMs, () => once(0));
  isHere = false;
  if (isAnswered) return;
  const unblock = (isError: boolean): void => {
    if (isError) onceWith((out) => writeError(out, UNBLOCKED));
    else if (durability === undefined) once(0);
    else durability.wait(ends, 0, timeoutMs, once);
  };
  const onUnblock = (isError: boolean): void => {
    session.block({ reason: 'replicas' });
    node.runtime.timers.defer(() => unblock(isError));
  };
  session.block({ reason: 'replicas', onUnblock });
}

function role({ out, session }: Call, node: NodeParts): void {
  const topology = node.cluster?.topologyFor(session);
  if (topology !== undefined && session.isToReplica) {
    const master = masterFor(node, session, topology);
    writeArrayHeader(out, 5);
    writeBulkText(out, 'slave');
    writeBulkText(out, master?.host ?? '');
    writeInteger(out, master?.port ?? 0);
    writeBulkText(out, master === undefined || master.state === 'down' ? 'connect' : 'connected');
    writeInteger(out, 0);
    return;
  }
  const followers = topology === undefined ? [] : followersOf(topology);
  writeArrayHeader(out, 3);
  writeBulkText(out, 'master');
  writeInteger(out, 0);
  writeArrayHeader(out, followers.length);
  for (const { host, port } of followers) {
    writeArrayHeader(out, 3);
    for (const text of [host, `${port}`, '0']) writeBulkText(out, text);
  }
}

const admin = subcommandsWith({
  flags: ['admin', 'loading', 'stale'],
  since: '2.2.12',
  complexity: 'O(N) with N entries',
  group,
});

const allNodesSucceed = ['request_policy:all_nodes', 'response_policy:all_succeeded'];

const SLOWLOG: readonly NodeCommand[] = [
  admin({
    name: 'get',
    arity: -2,
    tips: ['request_policy:all_nodes', 'nondeterministic_output'],
    summary: 'Returns the latest slow commands: 10 by default, all for -1.',
    syntax: '[count]',
    proxy: 'slowlog',
    needsAllKeys: true,
    run: slowlogGet,
  }),
  admin({
    name: 'len',
    arity: 2,
    tips: ['request_policy:all_nodes', 'response_policy:agg_sum', 'nondeterministic_output'],
    summary: 'Returns the length of the slow log.',
    syntax: '',
    proxy: 'fan-out',
    run: (call, node) => writeInteger(call.out, node.slowLog.entries.length),
  }),
  admin({
    name: 'reset',
    arity: 2,
    tips: allNodesSucceed,
    summary: 'Empties the slow log.',
    syntax: '',
    proxy: 'fan-out',
    run: slowlogReset,
  }),
];

export const SERVER_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'info',
    arity: -1,
    flags: ['loading', 'stale'],
    categories: ['dangerous'],
    tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
    group,
    summary: 'Describes the node, by section.',
    since: '1.0.0',
    complexity: 'O(1)',
    syntax: '[section [section ...]]',
    proxy: 'info',
    run: info,
  },
  {
    name: 'time',
    arity: 1,
    flags: ['loading', 'stale', 'fast'],
    tips: ['nondeterministic_output'],
    isStateless: true,
    group,
    summary: 'Returns the time of the node.',
    since: '2.6.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'local',
    run: time,
  },
  {
    name: 'role',
    arity: 1,
    flags: ['noscript', 'loading', 'stale', 'fast'],
    categories: ['admin', 'dangerous'],
    group,
    summary: 'Returns the replication role of this port, with its replicas or its primary.',
    since: '2.8.12',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'local',
    run: role,
  },
  {
    name: 'wait',
    arity: 3,
    flags: [],
    categories: ['connection'],
    tips: ['request_policy:all_shards', 'response_policy:agg_min'],
    group: 'generic',
    summary: "Blocks until replicas have this connection's writes; returns how many do.",
    since: '3.0.0',
    complexity: 'O(1)',
    syntax: 'numreplicas timeout',
    proxy: 'wait',
    run: wait,
  },
  container(
    {
      name: 'slowlog',
      group,
      summary: 'Slow log commands.',
      since: '2.2.12',
    },
    SLOWLOG,
  ),
];

/** `COMMAND`: describes the command table in Redis's reply formats. */
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeInteger,
  writeMapHeader,
  writeNull,
  writeSetHeader,
  writeSimpleString,
  type RespVersion,
} from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command, KeyPositions } from '../exec/command.ts';
import { categoriesOf, flagsOf, shownKeyRange } from '../exec/command-description.ts';
import { atOnce, isLongRequest, STEP_ITEMS, type Rest, type Work } from '../exec/work.ts';
import { matcherOf } from './options/pattern.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { parseSyntax, type SyntaxArgument } from './algorithms/syntax.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'server';

function all(call: Call, node: NodeParts): void {
  const { commands } = node.table;
  writeArrayHeader(call.out, commands.length);
  for (const command of commands) writeCommand(call, command);
}

/** Limits the reply size: a request could otherwise name one command a million times. */
const NAMES_MAX = 2000;

function hasFewNames(call: Call): boolean {
  if (call.count - 2 <= NAMES_MAX) return true;
  call.fail(`ERR more than ${NAMES_MAX} command names`);
  return false;
}

function info(call: Call, node: NodeParts): void {
  if (!hasFewNames(call)) return;
  if (call.count === 2) {
    all(call, node);
    return;
  }
  writeArrayHeader(call.out, call.count - 2);
  const write = copyingRepeats(call, writeCommand);
  for (let i = 2; i < call.count; i++) {
    const command = named(node, call.word(i));
    if (command === undefined) writeNull(call.out, call.version);
    else write(command);
  }
}

/** Describes each command once, and copies that if it is named again. */
function copyingRepeats(call: Call, write: typeof writeCommand): (command: Command) => void {
  const { out } = call;
  const written = new Map<Command, Uint8Array>();
  return (command) => {
    const [known, start] = [written.get(command), out.length];
    if (known !== undefined) return out.append(known);
    write(call, command);
    written.set(command, out.bytes.slice(start, out.length));
  };
}

/** A command by its lower-case name, or a subcommand as `container|name`. */
function named(node: NodeParts, name: string): Command | undefined {
  const [outer, ...rest] = name.split('|');
  const command = node.table.byName(outer);
  return rest.length === 0 ? command : command?.subcommands.get(rest.join('|'));
}

function writeCommand(call: Call, command: Command): void {
  const { out, version } = call;
  const { spec } = command;
  const range = shownKeyRange(spec);
  writeArrayHeader(out, 10);
  writeBulkText(out, command.fullName);
  writeInteger(out, spec.arity);
  writeWords(call, flagsOf(spec));
  writeInteger(out, range.first);
  writeInteger(out, range.last);
  writeInteger(out, range.step);
  writeWords(call, categoriesOf(spec));
  writeArrayHeader(out, spec.tips?.length ?? 0);
  for (const tip of spec.tips ?? []) writeBulkText(out, tip);
  writeArrayHeader(out, (spec.keys?.length ?? 0) + (spec.counted === undefined ? 0 : 1));
  for (const positions of spec.keys ?? []) {
    const { countAt, first, step, access } = positions;
    if (countAt === undefined) writeKeySpec(out, positions, version);
    else writeCountedSpec(out, { at: countAt, first, step, access }, version);
  }
  if (spec.counted !== undefined) {
    const { at, access } = spec.counted;
    writeCountedSpec(out, { at, first: at + 1, step: 1, access }, version);
  }
  writeArrayHeader(out, command.subcommands.size);
  for (const subcommand of command.subcommands.values()) writeCommand(call, subcommand);
}

function writeWords(call: Call, words: readonly string[]): void {
  writeSetHeader(call.out, words.length, call.version);
  for (const word of words) writeSimpleString(call.out, word);
}

function writeKeySpec(out: OutputBuffer, positions: KeyPositions, version: RespVersion): void {
  const flags = positions.access.split(' ');
  writeMapHeader(out, 3, version);
  writeBulkText(out, 'flags');
  writeSetHeader(out, flags.length, version);
  for (const flag of flags) writeSimpleString(out, flag);
  const { first, behind } = positions;
  writeBulkText(out, 'begin_search');
  if (behind === undefined) {
    writeTyped(out, 'index', { index: first }, version);
  } else {
    const keyword = behind.toUpperCase();
    writeTyped(out, 'keyword', { keyword, startfrom: first - 1 }, version);
  }
  writeBulkText(out, 'find_keys');
  if (behind !== undefined) {
    // The keys are the first half of the remaining arguments.
    writeTyped(out, 'range', { lastkey: -1, keystep: positions.step, limit: 2 }, version);
    return;
  }
  const lastkey = positions.last < 0 ? positions.last : positions.last - positions.first;
  writeTyped(out, 'range', { lastkey, keystep: positions.step, limit: 0 }, version);
}

function writeCountedSpec(
  out: OutputBuffer,
  { at, first, step, access }: Omit<KeyPositions, 'last' | 'countAt'> & { readonly at: number },
  version: RespVersion,
): void {
  const flags = access.split(' ');
  writeMapHeader(out, 3, version);
  writeBulkText(out, 'flags');
  writeSetHeader(out, flags.length, version);
  for (const flag of flags) writeSimpleString(out, flag);
  writeBulkText(out, 'begin_search');
  writeTyped(out, 'index', { index: at }, version);
  writeBulkText(out, 'find_keys');
  writeTyped(out, 'keynum', { keynumidx: 0, firstkey: first - at, keystep: step }, version);
}

function writeTyped(
  out: OutputBuffer,
  type: string,
  fields: Readonly<Record<string, number | string>>,
  version: RespVersion,
): void {
  writeMapHeader(out, 2, version);
  writeBulkText(out, 'type');
  writeBulkText(out, type);
  writeBulkText(out, 'spec');
  writeMapHeader(out, Object.keys(fields).length, version);
  for (const [name, value] of Object.entries(fields)) {
    writeBulkText(out, name);
    if (typeof value === 'number') writeInteger(out, value);
    else writeBulkText(out, value);
  }
}

function docs(call: Call, node: NodeParts): void {
  if (!hasFewNames(call)) return;
  const commands =
    call.count === 2
      ? node.table.commands
      : Array.from({ length: call.count - 2 }, (_, index) =>
          named(node, call.word(index + 2)),
        ).filter((command) => command !== undefined);
  writeMapHeader(call.out, commands.length, call.version);
  const write = copyingRepeats(call, writeDocs);
  for (const command of commands) write(command);
}

function writeDocs(call: Call, command: Command): void {
  const { out, version } = call;
  const { spec } = command;
  const fields: Array<readonly [string, string]> = [['summary', spec.summary]];
  if (spec.since !== undefined) fields.push(['since', spec.since]);
  fields.push(['group', spec.group], ['complexity', spec.complexity]);
  const syntax = parseSyntax(spec.syntax);
  const subcommands = [...command.subcommands.values()];
  const lists = (syntax.length > 0 ? 1 : 0) + (subcommands.length > 0 ? 1 : 0);
  writeBulkText(out, command.fullName);
  writeMapHeader(out, fields.length + lists, version);
  for (const [name, value] of fields) {
    writeBulkText(out, name);
    writeBulkText(out, value);
  }
  if (syntax.length > 0) writeArguments(call, syntax);
  if (subcommands.length === 0) return;
  writeBulkText(out, 'subcommands');
  writeMapHeader(out, subcommands.length, version);
  for (const subcommand of subcommands) writeDocs(call, subcommand);
}

function writeArguments(call: Call, syntax: readonly SyntaxArgument[]): void {
  writeBulkText(call.out, 'arguments');
  writeArrayHeader(call.out, syntax.length);
  for (const argument of syntax) writeArgument(call, argument);
}

function writeArgument(call: Call, argument: SyntaxArgument): void {
  const { out, version } = call;
  const flags: string[] = [];
  if (argument.isOptional) flags.push('optional');
  if (argument.isMultiple) flags.push('multiple');
  const fields: Array<readonly [string, string]> = [
    ['name', argument.name],
    ['type', argument.type],
  ];
  if (argument.token !== undefined) fields.push(['token', argument.token]);
  const parts = argument.arguments;
  const lists = (flags.length > 0 ? 1 : 0) + (parts.length > 0 ? 1 : 0);
  writeMapHeader(out, fields.length + lists, version);
  for (const [name, value] of fields) {
    writeBulkText(out, name);
    writeBulkText(out, value);
  }
  if (flags.length > 0) {
    writeBulkText(out, 'flags');
    writeWords(call, flags);
  }
  if (parts.length > 0) writeArguments(call, parts);
}

function list(call: Call, node: NodeParts): void {
  const everything = node.table.withContainers();
  let names = everything.map((command) => command.fullName);
  if (call.count > 2) {
    const wanted = filtered(call, everything);
    if (wanted === undefined) return;
    names = wanted;
  }
  writeArrayHeader(call.out, names.length);
  for (const name of names) writeBulkText(call.out, name);
}

function filtered(call: Call, commands: readonly Command[]): string[] | undefined {
  if (call.count !== 5 || !call.is(2, 'filterby')) {
    call.fail('ERR syntax error');
    return undefined;
  }
  const names = (keep: (command: Command) => boolean): string[] =>
    commands.filter((command) => keep(command)).map((command) => command.fullName);
  if (call.is(3, 'module')) return [];
  if (call.is(3, 'aclcat')) {
    const category = `@${call.word(4)}`;
    return names((command) => categoriesOf(command.spec).includes(category));
  }
  if (call.is(3, 'pattern')) {
    const matches = matcherOf(call.copy(4), { ignoreCase: true });
    return names((command) => matches(Buffer.from(command.fullName)));
  }
  call.fail('ERR syntax error');
  return undefined;
}

/** Looks up the command that starts at argument 2. Returns undefined after an error reply. */
function inner(call: Call, node: NodeParts): Command | undefined {
  const outer = node.table.byName(call.word(2));
  const command =
    outer !== undefined && outer.subcommands.size > 0 && call.count > 3
      ? outer.subcommands.get(call.word(3))
      : outer;
  if (command === undefined) call.fail('ERR Invalid command specified');
  else if ((command.spec.keys ?? command.spec.counted) === undefined)
    call.fail('ERR The command has no key arguments');
  else if (!command.takes(call.count - 2)) {
    call.fail('ERR Invalid number of arguments specified for command');
  } else return command;
  return undefined;
}

/** Replies with the keys of the request that starts at argument 2. */
function replyKeys(call: Call, node: NodeParts, hasFlags: boolean): Rest {
  const command = inner(call, node);
  if (command === undefined) return;
  const work = writeKeys(call, command, hasFlags);
  return isLongRequest(call) ? work : atOnce(work);
}

function* writeKeys(call: Call, command: Command, hasFlags: boolean): Work {
  const request = call.from(2);
  const keys = command.keysOf(request);
  const count = keys.areChannels ? 0 : keys.count;
  writeArrayHeader(call.out, count);
  for (let key = 0; key < count; key++) {
    const index = keys.at(key);
    if (hasFlags) writeArrayHeader(call.out, 2);
    writeBulk(call.out, request.bytes, request.starts[index], request.ends[index]);
    if (hasFlags) writeWords(call, keys.accessAt(key, request).flags);
    if ((key + 1) % STEP_ITEMS !== 0) continue;
    yield;
    // Another request may have overwritten them.
    keys.find(request);
  }
}

const sub = subcommandsWith({
  flags: ['loading', 'stale'],
  categories: ['connection'],
  complexity: 'O(N) with N commands',
  group,
  proxy: 'local',
});

const inNoOrder = ['nondeterministic_output_order'];

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'count',
    arity: 2,
    summary: 'Counts the commands.',
    syntax: '',
    since: '2.8.13',
    run: (call, node) => writeInteger(call.out, node.table.commands.length),
  }),
  sub({
    name: 'docs',
    arity: -2,
    tips: inNoOrder,
    summary: 'Returns the documentation of commands.',
    syntax: '[command-name [command-name ...]]',
    since: '7.0.0',
    run: docs,
  }),
  sub({
    name: 'info',
    arity: -2,
    tips: inNoOrder,
    summary: 'Returns arity, flags and keys of commands.',
    syntax: '[command-name [command-name ...]]',
    since: '2.8.13',
    run: info,
  }),
  sub({
    name: 'list',
    arity: -2,
    tips: inNoOrder,
    summary: 'Returns the names of the commands.',
    syntax: '[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]',
    since: '7.0.0',
    run: list,
  }),
  sub({
    name: 'getkeys',
    arity: -3,
    summary: 'Returns the keys in a command.',
    syntax: 'command [arg [arg ...]]',
    since: '2.8.13',
    run: (call, node) => replyKeys(call, node, false),
  }),
  sub({
    name: 'getkeysandflags',
    arity: -3,
    summary: 'Returns the keys in a command, and what it does with them.',
    syntax: 'command [arg [arg ...]]',
    since: '7.0.0',
    run: (call, node) => replyKeys(call, node, true),
  }),
];

export const INTROSPECTION_COMMANDS: readonly NodeCommand[] = [
  container(
    {
      name: 'command',
      arity: -1,
      flags: ['loading', 'stale'],
      categories: ['connection'],
      tips: inNoOrder,
      group,
      summary: 'Describes all commands.',
      since: '2.8.13',
      complexity: 'O(N) with N commands',
      run: all,
    },
    SUBCOMMANDS,
  ),
];

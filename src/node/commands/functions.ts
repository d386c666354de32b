/** `FUNCTION` and `FCALL`: Lua libraries that a tenant loads once, for all nodes. */
import {
  DEFAULT_TENANT,
  TENANT_LIBRARY_BYTES_MAX,
  type FunctionLibrary,
} from '../../model/index.ts';
import { dumpLibraries, readLibraries } from '../../base/rdb/index.ts';
import {
  REPLIES,
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeEncoded,
  writeInteger,
  writeMapHeader,
  writeSetHeader,
  writeSimpleString,
} from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import { latin1, type Call } from '../exec/call.ts';
import { matcherOf } from './options/pattern.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import {
  adding,
  deleting,
  LIBRARIES_TOO_LARGE,
  replacingAll,
  tenantOf,
  type LibraryEdit,
} from '../scripts/index.ts';
import type { Rest, Work } from '../exec/work.ts';
import { container, subcommandsWith } from './container.ts';
import { readKeysEnd, runScript, scriptCommand } from './scripts.ts';

const group = 'scripting';
const ENGINE = 'LUA';
const OK = (out: OutputBuffer): void => writeEncoded(out, REPLIES.ok);
const DEFAULT = { name: DEFAULT_TENANT, number: 0 };

function fcall(call: Call, node: NodeParts, mayWrite: boolean): Rest {
  const found = node.functions.named(tenantOf(call.session), call, 1);
  if (found === undefined) {
    call.fail('ERR Function not found');
    return;
  }
  const keysEnd = readKeysEnd(call, 'ERR Bad number of keys provided');
  if (keysEnd === undefined) return;
  const isSharded = node.cluster !== undefined && call.domain.slot < 0;
  if (isSharded && found.flags.includes('no-cluster')) {
    call.fail("ERR Can not run script on cluster, 'no-cluster' flag is set.");
  } else if (!mayWrite && found.heading.mayWrite) {
    call.fail('ERR Can not execute a script with write flag using *_ro command.');
  } else {
    return runScript(call, node, found, keysEnd, mayWrite);
  }
}

/** In a cluster, blocks the client until all nodes have the change. */
function change(
  call: Call,
  node: NodeParts,
  names: readonly string[],
  edit: LibraryEdit,
  reply = OK,
): void {
  const { session } = call;
  let state: 'asked' | 'blocked' | 'answered' = 'asked';
  const done = (error: string | undefined): void => {
    if (state === 'asked') {
      if (error === undefined) reply(call.out);
      else call.fail(error);
    } else {
      if (error !== undefined) node.countError(error);
      const line = `-${error ?? ''}\r\n`;
      session.answer('functions', error ? (out) => out.append(Buffer.from(line, 'latin1')) : reply);
    }
    state = 'answered';
  };
  node.functions.change({ tenant: session.namespace?.tenant.record ?? DEFAULT, names, edit, done });
  if (state !== 'asked') return;
  state = 'blocked';
  session.block({ reason: 'functions' });
}

function* load(call: Call, node: NodeParts): Work {
  const last = call.count - 1;
  for (let index = 2; index < last; index++) {
    if (call.is(index, 'replace')) continue;
    call.fail(`ERR Unknown option given: ${call.quoted(index)}`);
    return;
  }
  if (call.length(last) > TENANT_LIBRARY_BYTES_MAX) {
    call.fail(LIBRARIES_TOO_LARGE);
    return;
  }
  const libraries = yield* node.scripts.compile(call, [call.text(last)]);
  if (libraries === undefined) return;
  const [{ name }] = libraries;
  const whenPresent = last > 2 ? undefined : () => `ERR Library '${name}' already exists`;
  change(call, node, [name], adding(libraries, whenPresent), (out) => writeBulkText(out, name));
}

function* restore(call: Call, node: NodeParts): Work {
  const policy = call.count === 4 ? call.word(3) : 'append';
  if (call.count > 4) {
    call.failSubcommand();
    return;
  }
  if (policy !== 'append' && policy !== 'replace' && policy !== 'flush') {
    call.fail('ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.');
    return;
  }
  const codes = readLibraries(call.copy(2), TENANT_LIBRARY_BYTES_MAX);
  if (typeof codes === 'string') {
    call.fail(RESTORE_ERRORS[codes]);
    return;
  }
  const texts = codes.map((code) => latin1(code, 0, code.length));
  const libraries = yield* node.scripts.compile(call, texts);
  if (libraries === undefined) return;
  const alone = adding(libraries, (name) => `ERR Library '${name}' already exists`)(
    { byName: new Map(), functions: new Map() },
    () => false,
  );
  const whenPresent = (name: string): string => `ERR Library ${name} already exists`;
  const merge = adding(libraries, policy === 'append' ? whenPresent : undefined);
  const names = libraries.map(({ name }) => name);
  if (typeof alone === 'string') call.fail(alone);
  else change(call, node, names, policy === 'flush' ? replacingAll(libraries) : merge);
}

const RESTORE_ERRORS = {
  damaged: 'ERR DUMP payload version or checksum are wrong',
  prerelease: 'ERR Pre-GA function format not supported',
  other: 'ERR given type is not a function',
  unknown: 'ERR Failed loading library payload',
  'too long': LIBRARIES_TOO_LARGE,
};

function flush(call: Call, node: NodeParts): void {
  if (call.count > 3) call.failSubcommand();
  else if (call.count === 3 && !call.is(2, 'async') && !call.is(2, 'sync')) {
    call.fail('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  } else change(call, node, [], replacingAll([]));
}

function list(call: Call, node: NodeParts): void {
  let hasCode = false;
  let pattern: Buffer | undefined;
  for (let index = 2; index < call.count; index++) {
    if (!hasCode && call.is(index, 'withcode')) {
      hasCode = true;
    } else if (pattern !== undefined || !call.is(index, 'libraryname')) {
      call.fail(`ERR Unknown argument ${call.quoted(index)}`);
      return;
    } else if (++index === call.count) {
      call.fail('ERR library name argument was not given');
      return;
    } else {
      pattern = call.copy(index);
    }
  }
  const matches = pattern && matcherOf(pattern, { ignoreCase: true });
  const libraries = node.functions
    .librariesOf(tenantOf(call.session))
    .filter(({ name }) => matches?.(Buffer.from(name)) ?? true);
  writeArrayHeader(call.out, libraries.length);
  for (const library of libraries) writeLibrary(call, library, hasCode);
}

function writeLibrary(call: Call, library: FunctionLibrary, hasCode: boolean): void {
  const { out, version } = call;
  writeMapHeader(out, hasCode ? 4 : 3, version);
  writeTexts(out, 'library_name', library.name, 'engine', ENGINE, 'functions');
  writeArrayHeader(out, library.functions.length);
  for (const { name, description, flags } of library.functions) {
    writeMapHeader(out, 3, version);
    writeTexts(out, 'name', name, 'description');
    if (description === null) call.null();
    else writeTexts(out, description);
    writeTexts(out, 'flags');
    writeSetHeader(out, flags.length, version);
    for (const flag of flags) writeSimpleString(out, flag);
  }
  if (hasCode) writeTexts(out, 'library_code', library.code);
}

function writeTexts(out: OutputBuffer, ...texts: readonly string[]): void {
  for (const text of texts) writeBulk(out, Buffer.from(text, 'latin1'));
}

function dump({ out, session }: Call, node: NodeParts): void {
  const libraries = node.functions.librariesOf(tenantOf(session));
  writeBulk(out, dumpLibraries(libraries.map(({ code }) => Buffer.from(code, 'latin1'))));
}

function writeRunning(call: Call, { scripts, runtime }: NodeParts): void {
  const { out, version, session } = call;
  const running = scripts.runningFunctionOf(session);
  if (running === undefined) return call.null();
  writeMapHeader(out, 3, version);
  writeTexts(out, 'name', running.name, 'command');
  writeArrayHeader(out, running.arguments.length);
  for (const argument of running.arguments) writeBulk(out, argument);
  writeTexts(out, 'duration_ms');
  writeInteger(out, Math.floor((runtime.clock.monotonicUs() - running.sinceUs) / 1000));
}

function stats(call: Call, node: NodeParts): void {
  const { out, version, session } = call;
  const { functions } = node;
  writeMapHeader(out, 2, version);
  writeTexts(out, 'running_script');
  writeRunning(call, node);
  writeTexts(out, 'engines');
  writeMapHeader(out, 1, version);
  writeTexts(out, ENGINE);
  writeMapHeader(out, 2, version);
  writeTexts(out, 'libraries_count');
  writeInteger(out, functions.librariesOf(tenantOf(session)).length);
  writeTexts(out, 'functions_count');
  writeInteger(out, functions.functionCountOf(tenantOf(session)));
}

const common = {
  group,
  since: '7.0.0',
  complexity: 'O(N) with N the size of the libraries',
  proxy: 'functions',
} as const;
const reading = subcommandsWith({ ...common, flags: ['noscript'], isStateless: true });
const changing = subcommandsWith({
  ...common,
  flags: ['write', 'noscript'],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  // Library code is exempt from value size limits.
  longestValueOf: () => 0,
  mayBeSlow: true,
});

const SUBCOMMANDS: readonly NodeCommand[] = [
  changing({
    name: 'load',
    arity: -3,
    flags: ['write', 'denyoom', 'noscript'],
    summary: 'Loads a library for the tenant, on all nodes; returns its name.',
    syntax: '[REPLACE] function-code',
    run: load,
  }),
  changing({
    name: 'delete',
    arity: 3,
    summary: 'Removes a library and its functions.',
    syntax: 'library-name',
    run: (call, node) => change(call, node, [call.text(2)], deleting(call.text(2))),
  }),
  changing({
    name: 'flush',
    arity: -2,
    summary: "Removes all of the tenant's libraries.",
    syntax: '[ASYNC | SYNC]',
    run: flush,
  }),
  changing({
    name: 'restore',
    arity: -3,
    flags: ['write', 'denyoom', 'noscript'],
    summary: 'Loads the libraries of a FUNCTION DUMP, from cachectl or Redis.',
    syntax: 'serialized-value [FLUSH | APPEND | REPLACE]',
    run: restore,
  }),
  reading({
    name: 'list',
    arity: -2,
    tips: ['nondeterministic_output_order'],
    summary: "Lists the tenant's libraries and their functions.",
    syntax: '[LIBRARYNAME library-name-pattern] [WITHCODE]',
    run: list,
  }),
  reading({
    name: 'dump',
    arity: 2,
    summary: "Returns the tenant's libraries in the format of Redis, for FUNCTION RESTORE.",
    syntax: '',
    run: dump,
  }),
  reading({
    name: 'stats',
    arity: 2,
    flags: ['noscript', 'allow_busy'],
    tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
    summary: 'Returns the running function, and the number of libraries and functions.',
    complexity: 'O(1)',
    syntax: '',
    proxy: 'function-stats',
    run: stats,
  }),
  reading({
    name: 'kill',
    arity: 2,
    flags: ['noscript', 'allow_busy'],
    tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
    summary: "Stops the tenant's running functions that have not written.",
    complexity: 'O(1)',
    syntax: '',
    proxy: 'kill',
    run: (call, node) => node.suspensions.kill(call, 'function'),
  }),
];

export const FUNCTION_COMMANDS: readonly NodeCommand[] = [
  scriptCommand('fcall', 'function', '7.0.0', 'Executes a function atomically.', fcall),
  scriptCommand(
    'fcall_ro',
    'function',
    '7.0.0',
    'Read-only FCALL, also allowed on replicas.',
    fcall,
  ),
  container(
    { name: 'function', group, summary: 'Function commands.', since: '7.0.0', proxy: 'functions' },
    SUBCOMMANDS,
  ),
];

/**
 * `ACL`. A tenant has full access to its own keys, and only `default` may run admin commands; a
 * tenant's users are limited by their rules. The meta peers store users for all nodes, so these
 * commands are read-only.
 */
import {
  DEFAULT_NAMESPACE,
  DEFAULT_TENANT,
  digestOf,
  parseRules,
  rulesText,
  setTexts,
  type AccessRules,
  type RuleSet,
  type User,
} from '../../model/index.ts';
import {
  writeArrayHeader,
  writeBulkText,
  writeInteger,
  writeMapHeader,
  writeSetHeader,
  writeSimpleString,
} from '../../base/resp/index.ts';
import type { Denial } from '../access/index.ts';
import { denialFor } from '../admission/rights.ts';
import type { Call } from '../exec/call.ts';
import { subcommandOf } from '../exec/refusal.ts';
import { userOf } from '../introspection/client-list.ts';
import { CATEGORIES, categoriesOf } from '../exec/command-description.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { container, subcommandsWith } from './container.ts';

const group = 'server';

function cat(call: Call, node: NodeParts): void {
  if (call.count > 3) {
    call.failSubcommand();
    return;
  }
  if (call.count === 2) {
    writeArrayHeader(call.out, CATEGORIES.length);
    for (const category of CATEGORIES) writeSimpleString(call.out, category);
    return;
  }
  const category = call.word(2);
  if (!CATEGORIES.includes(category)) {
    call.fail(`ERR Unknown category '${call.quoted(2)}'`);
    return;
  }
  const names = node.table
    .withContainers()
    .filter(({ spec }) => categoriesOf(spec).includes(`@${category}`))
    .map(({ fullName }) => fullName);
  writeArrayHeader(call.out, names.length);
  for (const name of names) writeBulkText(call.out, name);
}

interface ShownUser {
  readonly name: string;
  readonly isOn: boolean;
  readonly isOpen: boolean;
  /** SHA-256 of each secret, as Redis shows it; undefined if it is stored as another hash. */
  readonly digests: ReadonlyArray<string | undefined>;
  readonly sets: AccessRules['sets'];
}

const EVERYTHING = { keys: [{ pattern: '*', reads: true, writes: true }], channels: ['*'] };
const REDACTED = '(redacted)';

function usersOf(node: NodeParts): ShownUser[] {
  const { secret } = node.settings;
  const { cluster } = node;
  const own = secret === '' ? [] : [digestOf(secret)];
  const administers = { ...EVERYTHING, commands: ['+@all'] };
  if (cluster === undefined) {
    const listed = node.standaloneAuth.users
      .of(DEFAULT_TENANT)
      .map(({ record }) => shownUser(record));
    const open: ShownUser = {
      name: DEFAULT_TENANT,
      isOn: true,
      isOpen: true,
      digests: [],
      sets: [administers],
    };
    const first = listed.find(({ name }) => name === DEFAULT_TENANT) ?? open;
    const others = listed.filter((user) => user !== first);
    return [secret === '' ? first : { ...first, isOpen: false, digests: own }, ...others];
  }
  return [...cluster.tenants.all()].flatMap(({ record: { name, secretHash } }) => {
    const isDefault = name === DEFAULT_TENANT;
    const digests = secretHash !== undefined ? [undefined] : isDefault ? own : [];
    const serves = { ...EVERYTHING, commands: ['+@all', '-@admin'] };
    const sets = [isDefault ? administers : serves] as const;
    const tenant = { name, isOn: true, isOpen: digests.length === 0, digests, sets };
    return [tenant, ...cluster.users.of(name).map(({ record }) => shownUser(record))];
  });
}

function shownUser({ tenant, name, isOn, isOpen, secrets, rules }: User): ShownUser {
  return {
    name: tenant === DEFAULT_TENANT ? name : `${tenant}:${name}`,
    isOn,
    isOpen: isOpen === true,
    digests: secrets.map(({ hash }) => /^sha256\$(.*)$/.exec(hash)?.[1]),
    sets: parseRules(rules).sets,
  };
}

function list(call: Call, node: NodeParts): void {
  const users = usersOf(node);
  writeArrayHeader(call.out, users.length);
  for (const { name, isOn, isOpen, digests, sets } of users) {
    const secrets = digests.map((digest) => `#${digest ?? REDACTED}`);
    const words = ['user', name, isOn ? 'on' : 'off', ...(isOpen ? ['nopass'] : secrets)];
    writeBulkText(call.out, [...words, rulesText({ sets })].join(' '));
  }
}

function getUser(call: Call, node: NodeParts): void {
  const { out, version } = call;
  const user = usersOf(node).find(({ name }) => name === call.text(2));
  if (user === undefined) {
    call.null();
    return;
  }
  const flags = [user.isOn ? 'on' : 'off', ...(user.isOpen ? ['nopass'] : [])];
  const passwords = user.digests.filter((digest) => digest !== undefined);
  const [own, ...selectors] = user.sets;
  writeMapHeader(out, 6, version);
  writeBulkText(out, 'flags');
  writeSetHeader(out, flags.length, version);
  for (const flag of flags) writeBulkText(out, flag);
  writeBulkText(out, 'passwords');
  writeArrayHeader(out, passwords.length);
  for (const password of passwords) writeBulkText(out, password);
  writeSet(call, own);
  writeBulkText(out, 'selectors');
  writeArrayHeader(out, selectors.length);
  for (const selector of selectors) {
    writeMapHeader(out, 3, version);
    writeSet(call, selector);
  }
}

function writeSet({ out }: Call, set: RuleSet): void {
  for (const [name, value] of Object.entries(setTexts(set))) {
    writeBulkText(out, name);
    writeBulkText(out, value);
  }
}

/** Checks whether a user may run the request that starts at argument 3. */
function dryRun(call: Call, node: NodeParts): void {
  const name = call.text(2);
  const known = usersOf(node).some((user) => user.name === name);
  if (!known) {
    call.fail(`ERR User '${call.quoted(2)}' not found`);
    return;
  }
  const isTenant = node.cluster?.tenants.find(name, DEFAULT_NAMESPACE) !== undefined;
  const [tenant, userName = ''] =
    isTenant || name.includes(':') ? name.split(':') : [DEFAULT_TENANT, name];
  const request = call.from(3);
  const found = node.table.find(request.bytes, request.starts[0], request.ends[0]);
  const command = found && subcommandOf(request, found);
  if (command === undefined) {
    call.fail(`ERR Command '${request.quoted(0)}' not found`);
  } else if (command.takes(request.count)) {
    const denial = denialFor(
      tenant,
      (node.cluster ?? node.standaloneAuth).users.find(tenant, userName),
      request,
      command,
    );
    if (denial === undefined) call.ok();
    else writeBulkText(call.out, dryRunText(denial, name));
  } else {
    call.fail(`ERR wrong number of arguments for '${command.fullName}' command`);
  }
}

function dryRunText({ reason, object }: Denial, name: string): string {
  return reason === 'command'
    ? `User ${name} has no permissions to run the '${object}' command`
    : `User ${name} has no permissions to access the '${object}' ${reason}`;
}

const LOG_DEFAULT = 10;

function log(call: Call, node: NodeParts): void {
  const { out, version } = call;
  const refused = (call.session.namespace?.tenant ?? node.standaloneAuth).accessLog;
  if (call.count === 3 && call.is(2, 'reset')) {
    refused.entries.splice(0);
    call.ok();
    return;
  }
  const count = call.count === 2 ? LOG_DEFAULT : call.integer(2);
  if (Number.isNaN(count)) return;
  const shown = refused.entries.slice(0, Math.max(0, count));
  writeArrayHeader(out, shown.length);
  for (const entry of shown) {
    const { reason, context, object, user, client, id, firstMs, lastMs } = entry;
    const fields = {
      count: entry.count,
      reason,
      context,
      object,
      username: user,
      'age-seconds': ((node.nowMs - firstMs) / 1000).toFixed(3),
      'client-info': client,
      'entry-id': id,
      'timestamp-created': firstMs,
      'timestamp-last-updated': lastMs,
    };
    writeMapHeader(out, Object.keys(fields).length, version);
    for (const [name, value] of Object.entries(fields)) {
      writeBulkText(out, name);
      if (typeof value === 'number') writeInteger(out, value);
      else writeBulkText(out, value);
    }
  }
}

function refuseChange(call: Call, node: NodeParts): void {
  const inCluster =
    'ERR users are kept by the meta peers, for all nodes: cachectl user create, update and delete ' +
    'change them';
  const standalone = '. A standalone node reads its users from --redis-conf at start-up';
  call.fail(node.cluster === undefined ? `${inCluster}${standalone}` : inCluster);
}

const PASSWORD_BITS = 256;
const PASSWORD_BITS_MAX = 4096;

function generatePassword(call: Call, node: NodeParts): void {
  if (call.count > 3) {
    call.failSubcommand();
    return;
  }
  const bits = call.count === 2 ? PASSWORD_BITS : call.integer(2);
  if (Number.isNaN(bits)) return;
  if (bits < 1 || bits > PASSWORD_BITS_MAX) {
    call.fail(
      'ERR ACL GENPASS argument must be the number of bits for the output password, a positive ' +
        `number up to ${PASSWORD_BITS_MAX}`,
    );
  } else {
    const digits = Math.ceil(bits / 4);
    const bytes = node.runtime.random.bytes(Math.ceil(digits / 2));
    writeBulkText(call.out, Buffer.from(bytes).toString('hex').slice(0, digits));
  }
}

const sub = subcommandsWith({
  flags: ['noscript', 'loading', 'stale'],
  since: '6.0.0',
  complexity: 'O(1)',
  group,
  proxy: 'local',
});

const admin = ['admin', 'noscript', 'loading', 'stale'] as const;

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'list',
    arity: 2,
    flags: admin,
    summary: 'Returns the users, including tenants, with their ACL rules.',
    complexity: 'O(N) with N users',
    syntax: '',
    run: list,
  }),
  sub({
    name: 'users',
    arity: 2,
    flags: admin,
    summary: 'Returns the names of the users, including tenants.',
    complexity: 'O(N) with N users',
    syntax: '',
    run: (call, node) => {
      const users = usersOf(node);
      writeArrayHeader(call.out, users.length);
      for (const { name } of users) writeBulkText(call.out, name);
    },
  }),
  sub({
    name: 'getuser',
    arity: 3,
    flags: admin,
    summary: "Returns a user's ACL rules.",
    complexity: 'O(N) with N users',
    syntax: 'username',
    run: getUser,
  }),
  sub({
    name: 'genpass',
    arity: -2,
    summary: 'Returns a random secret, in hexadecimal digits.',
    syntax: '[bits]',
    run: generatePassword,
  }),
  sub({
    name: 'whoami',
    arity: 2,
    summary: 'Returns the user or tenant that this connection is logged in as.',
    syntax: '',
    run: (call) => writeBulkText(call.out, userOf(call.session)),
  }),
  sub({
    name: 'dryrun',
    arity: -4,
    flags: admin,
    summary: 'Checks whether a user is allowed to run a command.',
    syntax: 'username command [arg [arg ...]]',
    since: '7.0.0',
    complexity: 'O(N) with N users',
    run: dryRun,
  }),
  sub({
    name: 'log',
    arity: -2,
    flags: admin,
    isPerTenant: true,
    summary: "Returns the recent ACL denials and failed logins of this connection's tenant.",
    syntax: '[<count | RESET>]',
    complexity: 'O(N) with N entries',
    needsAllKeys: true,
    run: log,
  }),
  ...(['setuser', 'deluser'] as const).map((name) =>
    sub({
      name,
      arity: -3,
      flags: admin,
      summary: 'Not supported: manage users with cachectl user.',
      syntax: name === 'setuser' ? 'username [rule [rule ...]]' : 'username [username ...]',
      run: refuseChange,
    }),
  ),
  sub({
    name: 'cat',
    arity: -2,
    summary: 'Returns the categories of commands, or the commands in one.',
    syntax: '[category]',
    complexity: 'O(N) with N commands',
    run: cat,
  }),
];

export const ACL_COMMANDS: readonly NodeCommand[] = [
  container(
    { name: 'acl', group, summary: 'Access control commands.', since: '6.0.0' },
    SUBCOMMANDS,
  ),
];

import { expect, test } from 'vitest';
import { CONNECT_RULES, digestOf, METADATA_KEYS, PUSHES, type User } from '../../model/index.ts';
import { put } from '../store/test-support.ts';
import { StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

const tenant = 'default';
const world = new AdminWorld();
let users = 0;

/** The stored user after it was created with the first rules and updated with the others. */
function stored(created: string, updates: readonly string[], isExact = false): User | undefined {
  const name = `u${users++}`;
  world.call('user.create', { tenant, name, rules: created, isExact });
  for (const rules of updates) world.call('user.update', { tenant, name, rules });
  world.run(10);
  return world.leader.state.users.get(METADATA_KEYS.user(tenant, name));
}

test.each([
  ['nopass', '>new', ['new']],
  ['nopass', 'resetpass', []],
  ['nopass', 'reset on', []],
  ['nopass', '+get', 'any'],
  ['>old', 'nopass', 'any'],
  ['>old', 'resetpass', []],
  ['>old', 'reset on', []],
  ['>old', '>new', ['new']],
  ['>old', '+get', ['old']],
  ['>old >new', '<old', ['new']],
  ['>old >new', `!${digestOf('old')}`, ['new']],
  ['+get', 'resetpass', []],
])("a user with '%s', updated with '%s', logs in with %j", (created, update, passwords) => {
  const user = stored(created, [update]);
  expect(user?.isOpen ? 'any' : user?.secrets.map(({ hash }) => hash)).toEqual(
    typeof passwords === 'string' ? passwords : passwords.map((one) => `sha256$${digestOf(one)}`),
  );
});

test.each(['<unknown', '-@dangerus', '-select|1', '>1 >2 >3 >4 >5 >6 >7 >8 >9'])(
  "an update with '%s' is refused",
  (rules) => {
    const name = stored('>old', [])?.name ?? '';
    expect(world.codeOf('user.update', { tenant, name, rules })).toBe('ERR_CACHECTL_VALUE');
  },
);

test('an update keeps the connection commands, if the user had them', () => {
  for (const created of ['+@read ~a', '+@all']) {
    expect(stored(created, ['off', 'on +get'])?.rules).toContain(`${CONNECT_RULES} +get`);
  }
  expect(stored('+get', ['+set'], true)?.rules).toBe('resetchannels -@all +set');
  expect(stored('+get', ['-@all +set'])?.rules).toBe('resetchannels -@all +set');
});

test('a user from an earlier release loses the dangerous connection commands', () => {
  const added = '+@connection +info +command +cluster|slots +cluster|shards +cluster|nodes';
  const user = { ...stored('+get', []), name: 'old', rules: `resetchannels -@all ${added} +@read` };
  world.commit({ compares: [], changes: [put(METADATA_KEYS.user(tenant, 'old'), user)] });
  const node = new StubNode(world, 'a');
  const pushed = () => node.pushes.find(({ topic }) => topic === 'access')?.body;
  world.until('the node is sent the users', () => {
    node.client?.call('node.details', { id: node.id, takesAccess: true }, 1000, () => {});
    return pushed() !== undefined;
  });
  const rules = `resetchannels -@all ${CONNECT_RULES} +@read`;
  expect(PUSHES.access.parse(pushed()).users).toContainEqual({ ...user, rules });
  expect(world.call('user.show', { tenant, name: 'old' }).user.rules).toBe(rules);
});

test.each([
  ['nopass +get', /^on nopass .*\+get/],
  ['off >hunter2 +get', /^off (?!.*(hunter2|nopass)).*\+get/],
])("the audit log shows how a user with '%s' can log in", (rules, message) => {
  stored(rules, []);
  const [event] = world.call('event.list', { operation: 'user.create', limit: 1 }).events;
  expect(event.words).toMatch(message);
});

/** Checks that each blocking command passes admission again when its key is written. */
import type { Matrix } from './commands.ts';
import { describeData, load, send, type Deployment } from './deployment.ts';
import { EXAMPLES, KEYS, TIMEOUT } from './examples.ts';
import { clusterOf, guardrail } from './guards.ts';
import type { Account, Login } from './shapes.ts';
import { TAG } from './tag.ts';

const BLOCKING = EXAMPLES.filter(({ command }) => command.spec.flags.includes('blocking'))
  .filter(({ keys }) => keys.length > 0)
  .map(({ command, words, keys }) => {
    // Each command blocks on its own key.
    const key = `${TAG}:blocked:${command.fullName}`;
    const pushes: Record<string, string[]> = {
      list: ['RPUSH', key, 'element'],
      stream: ['XADD', key, '5-5', 'field', 'element'],
    };
    const push = pushes[command.spec.group] ?? ['ZADD', key, '1', 'element'];
    return { key, push, words: withBlock(words.with(keys[0], key)) };
  });
const BLOCKED_KEYS = BLOCKING.map(({ key }) => key);

function withBlock(words: readonly string[]): readonly string[] {
  const at = words.indexOf('STREAMS');
  return at === -1 ? words.with(words.indexOf(TIMEOUT), '0') : words.toSpliced(at, 0, 'BLOCK', '0');
}

/** A change that is applied while the clients are blocked. */
export interface Change {
  readonly name: string;
  /** The expected error. Undefined if the clients are served. */
  readonly refusal?: RegExp;
  apply(deployment: Deployment, account: Account): Promise<AsyncDisposable | undefined>;
}

const nameOf = ({ username }: Login): string => username.split(':')[1];

function newRules(rules: string): Change['apply'] {
  return async (deployment, { tenant, login }) => {
    const shape = clusterOf(deployment);
    await shape.cluster.ask('user.update', { tenant, name: nameOf(login), rules });
    await shape.settle();
    return undefined;
  };
}

export const NO_CHANGE: Change = { name: 'nothing changes', apply: async () => undefined };

export const CHANGES: readonly Change[] = [
  { name: 'other rights are revoked', apply: newRules('+@all -get ~* &*') },
  { name: 'the command is revoked', refusal: /^-NOPERM/, apply: newRules('+@all -@blocking ~*') },
  { name: 'the key is revoked', refusal: /^-NOPERM/, apply: newRules('+@all ~other') },
  {
    name: 'the user is deleted',
    refusal: /^(-ERR the user of this connection was deleted|\(closed)/,
    async apply(deployment, { tenant, login }) {
      await clusterOf(deployment).cluster.ask('user.delete', { tenant, name: nameOf(login) });
      await clusterOf(deployment).settle();
      return undefined;
    },
  },
  {
    name: 'the command is denied by a guardrail',
    refusal: /^-GUARD denied-commands/,
    apply: guardrail('denied-commands', BLOCKING.map(({ words }) => words[0]).join(',')),
  },
];

export async function checkBlocked(matrix: Matrix, change: Change): Promise<string[]> {
  const { deployment, account } = matrix;
  const failures: string[] = [];
  await using owner = await deployment.owner(account);
  const reset = async () => {
    await load(owner);
    const group = ['XGROUP', 'CREATE', `${TAG}:blocked:xreadgroup`, 'group', '0', 'MKSTREAM'];
    await send(owner, ['DEL', ...BLOCKED_KEYS], group);
  };
  const push = async () => send(owner, ...BLOCKING.map((one) => one.push));
  // Whether a consumer exists depends on how far its command got, so it is not compared.
  const describe = async () =>
    (await describeData(owner, [...BLOCKED_KEYS, ...KEYS])).replaceAll(/consumers \d/g, '');
  await reset();
  await push();
  const untouched = await describe();
  // A blocking command is redirected, never forwarded.
  for (const route of deployment.routes.filter((one) => one !== 'forwarded')) {
    await using stack = new AsyncDisposableStack();
    await reset();
    const [login] = (await deployment.cluster?.createUsers(account, ['+@all ~* &*'])) ?? [
      account.login,
    ];
    const replies: Array<Promise<string[]>> = [];
    for (const { words } of BLOCKING) {
      replies.push(send(stack.use(await deployment.connect(route, login)), words));
    }
    await deployment.untilBlocked(BLOCKING.length);
    stack.use(await change.apply(deployment, { ...account, login }));
    // A proxy then sends the commands again.
    if (route === 'proxy' && !deployment.isSwitching) await deployment.cluster?.switchShard();
    await push();
    for (const [at, [reply]] of (await Promise.all(replies)).entries()) {
      const isExpected = (change.refusal ?? /element/).test(reply);
      if (!isExpected) failures.push(`${route}: ${BLOCKING[at].words.join(' ')}: ${reply}`);
    }
    const isUntouched = (await describe()) === untouched;
    if (isUntouched !== (change.refusal !== undefined)) failures.push(`${route}: wrong data`);
  }
  return failures;
}

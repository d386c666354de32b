/**
 * Sends each command by each route and form. A guard must refuse violations without side effects,
 * and must not affect other requests. Each function returns the cells that failed.
 */
import { categoriesOf } from '../../src/node/exec/command-description.ts';
import { describeData, isError, load, send, type Deployment, type Route } from './deployment.ts';
import { EXAMPLES, type Example } from './examples.ts';
import { INTERNAL, type Guard } from './guards.ts';
import { ALL_KEYS, comparable, LONG_KEY, type Reference } from './reference.ts';
import { sample } from './sample.ts';
import type { Account } from './shapes.ts';
import { until } from '../harness/until.ts';
import { ask, canSend, FORMS, type Form } from './ways.ts';

export interface Matrix {
  readonly deployment: Deployment;
  readonly reference: Reference;
  /** The account whose guards are changed. */
  readonly account: Account;
}

/** The examples that access data and do not change the connection state. */
export const ON_DATA = EXAMPLES.filter(({ keys, command }) => keys.length > 0 && !command.isAtOnce);

const cell = (route: Route, form: Form, words: readonly string[], found: string): string =>
  `${route}, ${form}: ${words.map((word) => word.slice(0, 20)).join(' ')}: ${JSON.stringify(found.slice(0, 200))}`;

export async function* waysOf(deployment: Deployment): AsyncGenerator<readonly [Route, Form]> {
  for (const route of deployment.routes) {
    for (const form of FORMS) {
      await deployment.prepare(route);
      yield [route, form];
    }
  }
}

export async function checkRefusals(matrix: Matrix, guard: Guard): Promise<string[]> {
  const { deployment, reference, account } = matrix;
  const violations: Array<readonly [Example, readonly string[]]> = [];
  for (const example of EXAMPLES) {
    for (const words of await guard.violations(example, reference))
      violations.push([example, words]);
  }
  const failures = violations.length === 0 ? ['no example violates the guard'] : [];
  await using owner = await deployment.owner(account);
  await send(owner, ['DEL', LONG_KEY]);
  await load(owner, guard.padding);
  const before = await describeData(owner, ALL_KEYS);
  {
    await using armed = await guard.arm(deployment, account);
    for await (const [route, form] of waysOf(deployment)) {
      await using clients = new AsyncDisposableStack();
      let client = clients.use(await deployment.connect(route, armed.login));
      const sendable = violations.filter(([example]) => canSend(example, route, form));
      for (const [, words] of sample(sendable, 3, `${guard.name} ${route} ${form}`)) {
        const reply = await ask(client, form, words);
        if (guard.refusal.test(reply) && !client.isClosed) continue;
        if (!guard.refusal.test(reply)) failures.push(cell(route, form, words, reply));
        client = clients.use(await deployment.connect(route, armed.login));
      }
    }
  }
  const after = await describeData(owner, ALL_KEYS);
  await send(owner, ['DEL', ...ALL_KEYS]);
  return after === before ? failures : [...failures, `data changed from ${before} to ${after}`];
}

/** Commands on data have the same reply and effect as without guards. */
export async function checkOutcomes({ deployment, reference }: Matrix): Promise<string[]> {
  const failures: string[] = [];
  await using owner = await deployment.owner();
  for await (const [route, form] of waysOf(deployment)) {
    await using client = await deployment.connect(route, deployment.shape.account.login);
    const sendable = ON_DATA.filter((example) => canSend(example, route, form));
    for (const example of sample(sendable, 8, `outcomes ${route} ${form}`)) {
      const expected = comparable(example, await reference.outcome(form, example.words));
      await load(owner);
      const reply = await ask(client, form, example.words);
      const actual = comparable(example, { reply, data: await describeData(owner, ALL_KEYS) });
      if (actual.reply !== expected.reply) {
        failures.push(cell(route, form, example.words, `${reply} instead of ${expected.reply}`));
      } else if (actual.data !== expected.data) {
        failures.push(cell(route, form, example.words, 'different data'));
      }
    }
  }
  return failures;
}

/** No guard refuses the remaining commands. Admin commands are sent as the operator. */
export async function checkOthers({ deployment }: Matrix): Promise<string[]> {
  const { account, operator } = deployment.shape;
  const failures: string[] = [];
  // The excluded commands stop the server or count as a failed login.
  const others = EXAMPLES.filter(
    (example) =>
      !ON_DATA.includes(example) &&
      !INTERNAL.test(example.words[0]) &&
      !/^(shutdown|auth|carry)$/.test(example.words[0]),
  );
  for await (const [route, form] of waysOf(deployment)) {
    const sendable = others.filter((example) => canSend(example, route, form));
    for (const { command, words } of sample(sendable, 16, `others ${route} ${form}`)) {
      const isPrivileged = categoriesOf(command.spec).includes('@admin');
      await using client = await deployment.connect(route, isPrivileged ? operator : account.login);
      const reply = await ask(client, form, words);
      const isRefused = /^(-(NOAUTH|NOPERM|GUARD|QUOTA|OOM|ERR ACL failure|ERR internal)|\()/;
      if (isRefused.test(reply)) failures.push(cell(route, form, words, reply));
    }
  }
  return failures;
}

/** A tracking client is notified of a change to each key that it has read. */
export async function checkTracking({ deployment }: Matrix): Promise<void> {
  await using owner = await deployment.owner();
  const reads = ON_DATA.filter(({ command }) => command.isTracked && !command.isScript);
  for await (const [route, form] of waysOf(deployment)) {
    // A tracking client is redirected, never forwarded.
    if (route === 'forwarded') continue;
    const sendable = reads.filter((example) => canSend(example, route, form));
    for (const { words, keys } of sample(sendable, 16, `tracking ${route} ${form}`)) {
      await load(owner);
      await using client = await deployment.connect(route, deployment.shape.account.login);
      await send(client, ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON']);
      const names = keys.map((at) => words[at]);
      // A proxy tracks only the keys that a script declares.
      const declared = route === 'proxy' ? names : undefined;
      if (isError(await ask(client, form, words, declared))) continue;
      await send(owner, ['DEL', ...names]);
      const isInvalidated = (key: string) =>
        client.pushes.some((push) => push.includes(key) || push.includes('invalidate\r\n_'));
      await until(cell(route, form, words, 'invalidates'), () => names.every(isInvalidated));
    }
  }
}

/** Accounting and rate quotas, by each route and form. */
import { ON_DATA, waysOf, type Matrix } from './commands.ts';
import { isError, send } from './deployment.ts';
import { KEYS } from './examples.ts';
import { clusterOf } from './guards.ts';
import { sample } from './sample.ts';
import { until } from '../harness/until.ts';
import { ask, canSend } from './ways.ts';

const ELEMENT = 'x'.repeat(16 * 1024);

/** Each command counts as one operation of its tenant, summed over all nodes and proxies. */
export async function checkAccounting({ deployment }: Matrix): Promise<string[]> {
  const shape = clusterOf(deployment);
  const expected: Array<readonly [way: string, tenant: string, operations: number]> = [];
  for await (const [route, form] of waysOf(deployment)) {
    const { tenant, login } = await shape.createAccount();
    await using client = await deployment.connect(route, login);
    const sendable = ON_DATA.filter((one) => canSend(one, route, form));
    let operations = 0;
    for (const { command, words } of sample(sendable, 8, `accounting ${route} ${form}`)) {
      await ask(client, form, words);
      // `ask` adds an `ECHO`, except to a transaction.
      operations += Number(command.isOperation || form === 'script') + Number(form !== 'multi');
    }
    expected.push([`${route}, ${form}`, tenant, operations]);
  }
  // A process reuses its metrics page for a second, so the pages are read only once.
  const counted = await shape.operationsByTenant();
  return expected
    .filter(([, tenant, operations]) => counted.get(tenant) !== operations)
    .map(([way, tenant, operations]) => `${way}: ${counted.get(tenant)} instead of ${operations}`);
}

/** A rate quota refuses some writes, and exactly the others take effect. */
export async function checkRate(
  { deployment }: Matrix,
  limits: { readonly maxQps: number } | { readonly maxBandwidthBytes: number },
): Promise<string[]> {
  const [key] = KEYS;
  const failures: string[] = [];
  for await (const [route, form] of waysOf(deployment)) {
    // A new tenant, so that no earlier iteration has used up the quota.
    const account = await clusterOf(deployment).createAccount({ limits });
    await using client = await deployment.connect(route, account.login);
    let [accepted, refused] = [0, 0];
    await until(`${route}, ${form}: some writes are accepted and some refused`, async () => {
      const reply = await ask(client, form, ['RPUSH', key, ELEMENT]);
      if (!isError(reply)) accepted++;
      else if (reply.startsWith('-QUOTA')) refused++;
      else failures.push(`${route}, ${form}: ${reply}`);
      return accepted > 0 && refused > 0;
    });
    await using owner = await deployment.owner(account);
    const length = await until('the list can be read', async () => {
      const [reply] = await send(owner, ['LLEN', key]);
      return !isError(reply) && Number(reply.slice(1));
    });
    if (length !== accepted)
      failures.push(`${route}, ${form}: ${length} of ${accepted} writes remain`);
  }
  return failures;
}

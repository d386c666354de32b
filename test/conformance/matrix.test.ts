/** The conformance matrix. Each shape is started once, and all checks run against it. */
import assert from 'node:assert/strict';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { EFFORT, IS_ALL, sampled } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { CHANGES, checkBlocked, NO_CHANGE } from './blocking.ts';
import {
  checkOthers,
  checkOutcomes,
  checkRefusals,
  checkTracking,
  ON_DATA,
  type Matrix,
} from './commands.ts';
import { Deployment, isError, type Route } from './deployment.ts';
import { GUARDS, REPLY_GUARDS } from './guards.ts';
import { checkAccounting, checkRate } from './quotas.ts';
import { Reference } from './reference.ts';
import { sample } from './sample.ts';
import { checkSequences } from './sequences.ts';
import { startCluster, startProduction, startStandalone, type Shape } from './shapes.ts';
import { checkSizes, DIMENSIONS } from './sizes.ts';

interface Row {
  readonly name: string;
  readonly start: () => Promise<Shape>;
  readonly routes: readonly Route[];
  readonly hasTenants?: boolean;
  readonly isSwitching?: boolean;
}

const RATE_QUOTAS = [{ maxQps: 10 }, { maxBandwidthBytes: 64 * 1024 }];
const MEMORY = ['--memory', '2gb'];
const ALL_ROUTES = ['direct', 'forwarded', 'proxy'] as const;
/** Each process gets a sixth, which must hold the largest value. */
const BUFFERS = ['--max-input', '1gb', '--max-unread', '1gb'];
const processes = async () => startStandalone(3, ...MEMORY, ...BUFFERS);
const cluster = async () => startCluster(...MEMORY);
const production = async () => startProduction(...MEMORY, '--jit-warm-up');
const ROWS: readonly Row[] = [
  { name: 'standalone', start: async () => startStandalone(1, ...MEMORY), routes: ['direct'] },
  { name: 'three processes', start: processes, routes: ['proxy'] },
  { name: 'cluster', start: cluster, routes: ['direct', 'forwarded'], hasTenants: true },
  { name: 'switching', start: cluster, routes: ['proxy'], hasTenants: true, isSwitching: true },
  { name: 'production', start: production, routes: ALL_ROUTES, hasTenants: true },
];

/** The production shape has every route and guard. */
const rows = ROWS.filter(({ name }) => IS_ALL || name === 'production');

vi.setConfig({ testTimeout: 300_000 * EFFORT });

const shared = new AsyncDisposableStack();
let reference: Reference;

beforeAll(async () => {
  const node = shared.use(await startStandalone());
  reference = new Reference(shared.use(await node.connect(node.ports[0], node.operator)));
});
afterAll(async () => shared.disposeAsync());

test('the example of each data command is valid', async () => {
  const failures: string[] = [];
  for (const { words } of ON_DATA) {
    const { reply } = await reference.outcome('plain', words);
    if (isError(reply) && !/is not (selected|supported)/.test(reply))
      failures.push(`${words.join(' ')}: ${reply}`);
  }
  expect(failures).toEqual([]);
});

describe.each(rows)('$name', ({ name, start, routes, hasTenants = false, isSwitching = false }) => {
  const running = new AsyncDisposableStack();
  // The output limit of nodes cannot be changed through a proxy.
  const reachesNodes = hasTenants || routes.includes('direct');
  const guards = [...GUARDS, ...(reachesNodes ? sample(REPLY_GUARDS, 3, name) : [])];
  let matrix: Matrix;

  /** @param find throws, or returns the cells that failed */
  const check = async (find: (matrix: Matrix) => Promise<string[] | void>) =>
    matrix.deployment.undisturbed(async () => {
      const failures = (await find(matrix)) ?? [];
      assert.ok(failures.length === 0, failures.join('\n'));
    });

  beforeAll(async () => {
    const shape = running.use(await start());
    const deployment = new Deployment(shape, routes, isSwitching);
    const account = (await deployment.cluster?.createAccount()) ?? shape.account;
    if (isSwitching) running.use(deployment.cluster?.keepSwitching());
    matrix = { deployment, reference, account };
  });
  afterEach(() => expect(matrix.deployment.shape.failures()).toEqual([]));
  afterAll(async () => running.disposeAsync());

  test('data commands have the same outcome on each path', async () => check(checkOutcomes));

  test('the other commands are admitted on each path', async () => check(checkOthers));

  test.each(guards.filter((guard) => hasTenants || guard.isStandalone))(
    '$name: violations are refused on each path, without side effects',
    async (guard) => check(async () => checkRefusals(matrix, guard)),
  );

  test('reads are tracked on each path', async () => check(checkTracking));

  test.each([NO_CHANGE, ...(hasTenants ? sample(CHANGES, 3, name) : [])])(
    'blocked commands are admitted again after $name',
    async (change) => check(async () => checkBlocked(matrix, change)),
  );

  test.each(hasTenants ? ['operation'] : [])('accounting: each %s is counted once', async () =>
    check(checkAccounting),
  );

  test.each(hasTenants ? sample(RATE_QUOTAS, 2, name) : [])(
    'the quota %o is enforced on each path',
    async (limits) => check(async () => checkRate(matrix, limits)),
  );

  test.skipIf(redisServerIsMissing()).each(sampled(['free', 'full'] as const, 2))(
    'sequences of connection state match Redis, with %s memory',
    async (memory) => check(async () => checkSequences(matrix, memory)),
  );

  test.each(sampled(DIMENSIONS, 3))('sizes: each $name up to the limit works', async (dimension) =>
    check(async () => checkSizes(matrix, dimension)),
  );
});

// Finds the three bugs in buggy/, and checks the versions in fixed/. Run it with `npm test`, and
// for a longer search with `SEEDS=200 npm test`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scenario, simulate } from 'cachectl/sim';
import { Cluster } from 'ioredis';

const SEEDS = Number(process.env.SEEDS ?? 20);

/** A service that connects, and calls `request` about every `everyMs` until the scenario ends. */
const serving = (everyMs, request) => async (context) => {
  const redis = new Cluster(context.seeds).on('error', () => {});
  while (!context.signal.aborted) {
    // As in a web server, an error fails one request. A violated invariant still fails the run.
    await request({ redis, db: context.origin }, context).catch(() => {});
    await context.sleep(2 * everyMs * Math.random());
  }
  redis.disconnect();
};

const prices = ({ getPrice, raisePrice }, seeds) =>
  simulate(scenario({ title: 'Prices', lasts: '3s' }), {
    seeds,
    randomFaults: { who: 'instances' },
    origin: { 'price:tea': 100 },
    state: () => ({ confirmed: 100 }),
    service: serving(30, async (shop, { state, invariant }) => {
      if (Math.random() < 0.2) {
        const price = await raisePrice(shop, 'tea');
        state.confirmed = Math.max(state.confirmed, price);
        return;
      }
      const { confirmed } = state;
      const price = await getPrice(shop, 'tea');
      invariant(price >= confirmed, `price:tea is ${price} after it was raised to ${confirmed}`);
    }),
  });

const accounts = ({ deposit }, seeds) =>
  simulate(scenario({ title: 'Accounts', lasts: '3s' }), {
    seeds,
    randomFaults: { who: 'instances', kinds: ['pause'], count: 3 },
    origin: { 'account:ada': { balance: 0 } },
    state: () => ({ deposits: 0 }),
    service: serving(30, async (shop, { state }) => {
      if (await deposit(shop, 'account:ada', 1)) state.deposits += 1;
    }),
    always({ origin, state: { deposits }, invariant }) {
      const { balance } = origin.peek('account:ada');
      invariant(balance >= deposits, `account:ada has ${balance} after ${deposits} deposits`);
    },
  });

const mail = ({ queueMail, sendQueuedMails }, seeds) =>
  simulate(scenario({ title: 'Mail', lasts: '4s' }), {
    seeds,
    randomFaults: { who: 'nodes', kinds: ['partition'] },
    state: () => ({ jobs: 0, queued: [] }),
    service: serving(100, async (shop, { state }) => {
      const job = `job-${(state.jobs += 1)}`;
      if (await queueMail(shop, job)) state.queued.push(job);
      if (Math.random() < 0.2) await sendQueuedMails(shop);
    }),
    async atEnd({ seeds: nodes, origin, state, invariant }) {
      await sendQueuedMails({ redis: new Cluster(nodes), db: origin });
      for (const job of state.queued) {
        invariant(origin.peek(`sent:${job}`), `${job} was queued, but never sent`, ['mail', job]);
      }
    },
  });

for (const [name, run] of Object.entries({ prices, accounts, mail })) {
  test(`finds the bug in buggy/${name}.js`, async () => {
    const { failure } = await run(await import(`./buggy/${name}.js`), 20);
    assert.equal(failure?.oracle, 'invariant');
    console.log(`${failure.message}\n`);
  });

  test(`fixed/${name}.js passes ${SEEDS} seeds`, async () => {
    const { failure } = await run(await import(`./fixed/${name}.js`), SEEDS);
    if (failure) throw failure;
  });
}

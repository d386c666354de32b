import { expect, test } from 'vitest';
import { nodeIdOfName, SLOT_COUNT } from '../../model/index.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';
import type { SimClient } from '../../../test/harness/simulated/client.ts';

const NODES = ['n1', 'n2', 'n3'];
const ASK_MS = 200;
/** Keys spread over the slots. Each is requested from every node, and one node serves it. */
const ASKED = Array.from({ length: 32 }, (_, key) => ['GET', `k${key}`]);

/** A full cluster under constant client load, even during failures. */
class BusyWorld extends AdminWorld {
  readonly #clients: readonly SimClient[];
  /** Time without a live primary, weighted by the share of slots. */
  lostMs = 0;

  constructor() {
    super();
    for (const name of NODES) this.addMember(name);
    this.until('shards are placed', () => this.leader.state.map.shards.length > 0);
    this.#clients = NODES.map((name) => this.connect(name));
  }

  /** Advances time, and counts how long slots are not served. */
  serve(milliseconds: number): void {
    for (let ms = 0; ms < milliseconds; ms += 10) {
      if (ms % ASK_MS === 0) for (const client of this.#clients) client.send(...ASKED);
      this.run(10);
      const down = NODES.filter((name) => this.process(name).status === 'down');
      const gone = new Set(down.map((name) => nodeIdOfName(name)));
      for (const { primary, slotFirst, slotLast } of this.leader.state.map.shards) {
        const isServed = primary !== null && !gone.has(primary);
        if (!isServed) this.lostMs += (10 * (slotLast - slotFirst + 1)) / SLOT_COUNT;
      }
    }
  }

  get availability() {
    const [objective] = this.call('objective.list', {}).objectives;
    return objective;
  }
}

test('an outage burns the expected error budget, and raises an alert', () => {
  const world = new BusyWorld();
  const target = 0.99;
  const objectives = [{ kind: 'availability', target } as const];
  world.call('objective.set', { tenant: 'default', objectives });
  world.serve(10_000);
  expect(world.availability).toMatchObject({ budgetLeft: 1, isAlerting: false });
  // Some shards lose both copies, and restart empty after a timeout.
  for (const name of ['n1', 'n2']) world.process(name).kill();
  world.serve(15_000);
  const burnt = world.lostMs / 25_000 / (1 - target);
  expect(burnt).toBeGreaterThan(10);
  const { budgetLeft, burnRates, isAlerting } = world.availability;
  // The leader counts from the last heartbeat, and checks four times a second.
  const isClose = (figure: number) => Math.abs(figure / burnt - 1) < 0.05;
  expect([1 - budgetLeft, ...burnRates.map(({ rate }) => rate)].every(isClose)).toBe(true);
  expect(isAlerting).toBe(true);
  const message = 'error budgets are burning too fast: availability of default. See: cachectl slo';
  expect(world.call('cluster.status', {}).warnings).toContain(message);
  const { events } = world.call('event.list', { operation: 'objective.alert' });
  expect(events).toMatchObject([{ who: 'controller', subject: 'tenant default' }]);
});

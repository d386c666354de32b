import { expect, test } from 'vitest';
import { nodeIdOfName, SLOT_COUNT } from '../../model/index.ts';
import { CacheNode } from '../../node/index.ts';
import { OutputBuffer, type Connection, type Runtime } from '../../base/runtime/index.ts';
import type { SimProcess } from '../../sim/index.ts';
import { AdminWorld } from '../admin/test-support.ts';

const NODES = ['n1', 'n2', 'n3'];
const PORT = 7400;
const ASK_MS = 200;
const FACTS = { pid: 1, residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '0' };
/** Keys all over the slots: each is asked for at every node, and one of them serves it. */
const ASKED = Buffer.from(Array.from({ length: 32 }, (_, key) => `GET k${key}\r\n`).join(''));

/** A whole cluster whose clients ask for the same at every moment, whatever becomes of it. */
class BusyWorld extends AdminWorld {
  readonly nodes = new Map<string, SimProcess>();
  /** Time in which slots had no living primary, times their share. */
  lostMs = 0;

  constructor() {
    super();
    for (const name of NODES) {
      this.nodes.set(
        name,
        this.add(name, 0, (runtime) => runNode(name, runtime)),
      );
      this.add(`client-of-${name}`, 0, (runtime) => ask(name, runtime));
    }
    this.until('shards are placed', () => this.leader.state.map.shards.length > 0);
  }

  /** Lets time pass, and counts how long slots are not served. */
  pass(milliseconds: number): void {
    for (let ms = 0; ms < milliseconds; ms += 10) {
      this.run(10);
      const down = NODES.filter((name) => this.nodes.get(name)?.status === 'down');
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

function runNode(name: string, runtime: Runtime): void {
  const options = {
    listen: { host: name, port: PORT },
    settings: { memoryBytes: 4 * 1024 ** 2 },
    cluster: {
      meta: ['m1', 'm2', 'm3'].map((host) => ({ host, port: 7500 })),
      name,
      zone: 'z1',
      weight: 1,
      machine: name,
      announceHost: name,
      version: '0',
      replicationPort: 17_400,
      replicaLagMsMax: 1000,
      backlogBytesMax: 64 * 1024,
      settingsOf: () => ({ settings: {}, problems: [] }),
    },
  };
  new CacheNode(runtime, options, () => FACTS).start(() => {});
}

function ask(node: string, runtime: Runtime): void {
  const output = new OutputBuffer();
  let connection: Connection | undefined;
  const connect = (): void => {
    const again = (): void => void runtime.timers.after(ASK_MS, connect);
    runtime.network.connect(
      { host: node, port: PORT },
      {
        onConnect: (made) => {
          connection = made;
          made.start({
            onData: () => {},
            onDrain: () => {},
            onEnd: () => made.close(),
            onClose: () => {
              connection = undefined;
              again();
            },
          });
        },
        onError: again,
      },
    );
  };
  const askNext = (): void => {
    runtime.timers.after(ASK_MS, askNext);
    output.append(ASKED);
    connection?.send(output);
    output.clear();
  };
  connect();
  askNext();
}

test('an outage burns the budget that it takes by arithmetic, and an alert says so', () => {
  const world = new BusyWorld();
  const target = 0.99;
  const objectives = [{ kind: 'availability', target } as const];
  world.call('objective.set', { tenant: 'default', objectives });
  world.pass(10_000);
  expect(world.availability).toMatchObject({ budgetLeft: 1, isAlerting: false });
  // Some shards have both of their copies there: these are given up after a while, and begin empty.
  for (const name of ['n1', 'n2']) world.nodes.get(name)?.kill();
  world.pass(15_000);
  const burnt = world.lostMs / 25_000 / (1 - target);
  expect(burnt).toBeGreaterThan(10);
  const { budgetLeft, burnRates, isAlerting } = world.availability;
  // The leader counts from the last heartbeat on, and looks four times a second.
  const isClose = (figure: number) => Math.abs(figure / burnt - 1) < 0.05;
  expect([1 - budgetLeft, ...burnRates.map(({ rate }) => rate)].every(isClose)).toBe(true);
  expect(isAlerting).toBe(true);
  const words = 'error budgets are burning too fast: availability of default. See: cachectl slo';
  expect(world.call('cluster.status', {}).warnings).toContain(words);
  const { events } = world.call('event.list', { operation: 'objective.alert' });
  expect(events).toMatchObject([{ who: 'controller', subject: 'tenant default' }]);
});

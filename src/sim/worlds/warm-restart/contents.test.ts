/** The data that survives if time passes or tenants change between the save and the load. */
import { expect, test } from 'vitest';
import { NODES } from '../../../../test/harness/simulated/cluster.ts';
import { STANDALONE, WarmWorld } from '../../../../test/harness/simulated/warm-restart.ts';

const PROXY = 'x1';
/** Housekeeping then runs between two frames of the file. */
const SLOW_DISK_US = 200_000;

class Run extends WarmWorld {
  readonly #host: string;
  readonly #nodes: readonly string[];

  constructor(host: string) {
    super(host === STANDALONE ? { nodes: ['n1'] } : {});
    this.#host = host;
    this.#nodes = host === STANDALONE ? [host] : NODES;
    if (host !== STANDALONE) return;
    this.cluster.addNode(host);
    this.cluster.until(() => this.machine(host).isListening);
    for (const name of ['m1', 'n1', PROXY]) this.cluster.process(name).kill();
  }

  get log(): string {
    return this.#nodes.flatMap((name) => this.machine(name).log).join('\n');
  }

  send(...requests: ReadonlyArray<readonly string[]>): string[] {
    return this.ask(this.#host, ...requests);
  }

  restart(whileDown: () => void): void {
    const { cluster } = this;
    if (this.#host === STANDALONE) this.stop(STANDALONE);
    else cluster.call('cluster.stop', {});
    cluster.until(() => this.#nodes.every((name) => this.isDown(name)));
    whileDown();
    for (const name of this.#nodes) {
      this.machine(name).diskUs = SLOW_DISK_US;
      this.start(name);
    }
    cluster.until(() => this.log.match(/loaded \d/g)?.length === this.#nodes.length);
    cluster.run(2000);
  }

  /** @returns the tenant's AUTH command */
  createTenant(name: string): string[] {
    const outcome = this.cluster.call('tenant.create', { name });
    this.cluster.run(500);
    return ['AUTH', name, /"secret":"(.+?)"/.exec(JSON.stringify(outcome))?.[1] ?? ''];
  }
}

test.for([STANDALONE, PROXY])('long collections and field TTLs are kept, through %s', (host) => {
  const run = new Run(host);
  const items = Array.from({ length: 600 }, (_, at) => `${at}`.padEnd(1000));
  for (let batch = 0; batch < 3; batch++) run.send(['RPUSH', 'list', ...items]);
  const fields = items.slice(0, 100).flatMap((item) => [item, 'value']);
  run.send(
    ['HSETEX', 'hash', 'EX', '5', 'FIELDS', '100', ...fields],
    ['HSET', 'hash', 'kept', '1'],
    ['HSETEX', 'gone', 'EX', '5', 'FIELDS', '1', 'field', 'value'],
    ['HSETEX', 'later', 'EX', '20', 'FIELDS', '1', 'field', 'value'],
  );
  run.restart(() => run.cluster.run(5000));
  expect(run.log).not.toContain('dropped');
  const replies = run.send(['LLEN', 'list'], ['HGETALL', 'hash'], ['HLEN', 'later']);
  expect(replies).toEqual(['1800', 'kept,1', '1']);
  run.cluster.run(15_000);
  expect(run.send(['DBSIZE'])).toEqual(['2']);
});

test('a tenant recreated during the downtime gets no keys of the deleted tenant', () => {
  const run = new Run(PROXY);
  const [kept, deleted] = ['kept', 'shop'].map((name) => run.createTenant(name));
  for (const login of [kept, deleted]) {
    expect(run.send(login, ['SET', 'key', login[1]])).toEqual(['OK', 'OK']);
  }
  let successor: string[] = [];
  run.restart(() => {
    run.cluster.call('tenant.delete', { name: 'shop' });
    successor = run.createTenant('shop');
  });
  expect(run.send(kept, ['GET', 'key'])).toEqual(['OK', 'kept']);
  expect(run.send(successor, ['DBSIZE'])).toEqual(['OK', '0']);
});

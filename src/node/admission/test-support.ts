/** A simulated node with the tenants `default` and `shop`, and clients that reach it in each way. */
import type { GuardrailMode, GuardrailName, QuotaShare, Tenant } from '../../model/index.ts';
import { encodeRequest } from '../../base/resp/index.ts';
import { OutputBuffer, type Connection } from '../../base/runtime/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';
import { NodeWorld, type WorldOptions } from '../test-support.ts';

const SHOP = 1;

type ClientWorld = Pick<NodeWorld, 'connect' | 'run'>;

export class Client {
  readonly #world: ClientWorld;
  readonly #received: string[] = [];
  #connection: Connection | undefined;
  #isSlow = false;

  constructor(world: ClientWorld) {
    this.#world = world;
    world.connect(this.#received, (connection) => (this.#connection = connection), true);
    world.run(2);
  }

  /** Sends the requests together, and returns all that has arrived since the last call. */
  ask(...requests: ReadonlyArray<readonly string[]>): string {
    const out = new OutputBuffer();
    for (const request of requests) encodeRequest(out, request);
    this.#isSlow = requests.some(([name]) => name === 'EVAL');
    this.#connection?.send(out);
    return this.take();
  }

  take(): string {
    // A script takes simulated time.
    this.#world.run(this.#isSlow ? 200 : 20);
    return this.#received.splice(0).join('');
  }
}

export class TenantWorld extends NodeWorld {
  #revision = 1;

  constructor(options: WorldOptions = {}) {
    super(options);
    this.setShop({});
    this.setRules('+@all ~* &*');
  }

  setShop(settings: Partial<Tenant>): void {
    this.setTenants({}, settings);
  }

  setTenants(ofDefault: Partial<Tenant>, ofShop: Partial<Tenant>): void {
    const tenants = [tenantOf('default', 0, ofDefault), tenantOf('shop', SHOP, ofShop)];
    const namespaces = [namespaceOf('default', 'default', 0), namespaceOf('shop', 'default', SHOP)];
    this.leader.push('tenants', tenantsPush(++this.#revision, tenants, namespaces));
    this.run(5);
  }

  /** Of the user `app` of both tenants. */
  setRules(rules: string): void {
    const user = { name: 'app', rules, isOn: true, isOpen: true as const, createdAtMs: 1 };
    const users = ['default', 'shop'].map((tenant) => ({ ...user, tenant, secrets: [] }));
    this.leader.push('access', { users, formerSecrets: [] });
    this.run(5);
  }

  setGuardrails(
    values: Partial<Record<GuardrailName, string>>,
    mode: GuardrailMode = 'enforce',
  ): void {
    const rules = Object.fromEntries(
      Object.entries(values).map(([name, value]) => [name, { mode, value }]),
    );
    this.leader.push('guardrails', { records: [{ tenant: 'shop', rules }] });
    this.run(5);
  }

  setShare(share: QuotaShare): void {
    this.leader.push('quotas', { ttlMs: 60_000, shares: [share] });
    this.run(5);
  }

  get shop() {
    const tenant = this.cacheNode.cluster?.tenants.find('shop', 'default')?.tenant;
    if (tenant === undefined) throw new Error('the node does not know the tenant');
    return tenant;
  }

  /** @param login undefined: it stays in the tenant `default` */
  client(login?: string): Client {
    const client = new Client(this);
    if (login !== undefined) expectLogin(client.ask(['AUTH', login, 'any']), OK);
    return client;
  }

  /** The connection of another node, or of a proxy, for the user `shop:app`. */
  link(kind: 'node' | 'proxy'): Client {
    const [{ bootId }] = this.leader.nodes();
    const client = new Client(this);
    const proxy = kind === 'proxy' ? ['PROXY'] : [];
    const reply = client.ask(['CARRY', bootId, String(SHOP), '2', ...proxy, 'USER', 'app']);
    // A proxy is told the id of its connection.
    expectLogin(reply, kind === 'proxy' ? /^:\d+\r\n$/ : OK);
    return client;
  }
}

const OK = /^\+OK\r\n$/;

function expectLogin(reply: string, expected: RegExp): void {
  if (!expected.test(reply)) throw new Error(`the login was answered ${reply}`);
}

const CALL = 'return redis.pcall(unpack(ARGV))';

/** Each opens a connection of `shop:app`, and returns a function that sends one command that way. */
export const SENDERS = {
  directly: (world) => sender(world.client('shop:app'), (words) => [words]),
  'in MULTI': (world) => sender(world.client('shop:app'), (words) => [['MULTI'], words, ['EXEC']]),
  'from a script': (world) =>
    sender(world.client('shop:app'), (words) => [['EVAL', CALL, '1', '{a}', ...words]]),
  forwarded: (world) => sender(world.link('node'), (words) => [words]),
  'forwarded, from a script': (world) =>
    sender(world.link('node'), (words) => [['EVAL', CALL, '1', '{a}', ...words]]),
  'through a proxy, from a script': (world) =>
    sender(world.link('proxy'), (words) => [['EVAL', CALL, '1', '{a}', ...words]]),
} satisfies Record<string, (world: TenantWorld) => (...words: string[]) => string>;

function sender(client: Client, wrap: (words: string[]) => string[][]) {
  return (...words: string[]): string => client.ask(...wrap(words));
}

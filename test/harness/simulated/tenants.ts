/** A node with the tenants `default` and `shop`, and a client for each path of a command. */
import assert from 'node:assert/strict';
import type { GuardrailMode, GuardrailName, QuotaShare, Tenant } from '../../../src/model/index.ts';
import { tenantOf } from '../../../src/node/cluster/test-support.ts';
import { NodeWorld, type NodeWorldOptions } from './node.ts';
import type { SimClient } from './client.ts';

const SHOP = 1;

export class TenantWorld extends NodeWorld {
  #revision = 1;

  constructor(options: NodeWorldOptions = {}) {
    super(options);
    this.setShop({});
    this.setRules('+@all ~* &*');
  }

  setShop(settings: Partial<Tenant>): void {
    this.setTenants({}, settings);
  }

  setTenants(ofDefault: Partial<Tenant>, ofShop: Partial<Tenant>): void {
    const tenants = [tenantOf('default', 0, ofDefault), tenantOf('shop', SHOP, ofShop)];
    this.pushTenants(++this.#revision, tenants);
    this.run(5);
  }

  /** Sets the ACL rules of the user `app` in both tenants. */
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
    return tenant ?? assert.fail('the node does not know the tenant');
  }

  /** @param login default: no `AUTH`, so the tenant is `default` */
  client(login?: string): SimClient {
    const client = this.connect('node');
    this.run(2);
    if (login !== undefined) assert.match(client.ask(['AUTH', login, 'any']), OK);
    return client;
  }

  /** Connects as another node or a proxy, on behalf of the user `shop:app`. */
  link(kind: 'node' | 'proxy'): SimClient {
    const [{ bootId }] = this.leader.nodes();
    const client = this.connect('node');
    const proxy = kind === 'proxy' ? ['PROXY'] : [];
    const reply = client.ask(['CARRY', bootId, String(SHOP), '2', ...proxy, 'USER', 'app']);
    // A proxy gets the ID of its connection.
    assert.match(reply, kind === 'proxy' ? /^:\d+\r\n$/ : OK);
    return client;
  }
}

const OK = /^\+OK\r\n$/;

const CALL = 'return redis.pcall(unpack(ARGV))';

/** Each connects as `shop:app`, and returns a function that sends one command that way. */
export const SENDERS = {
  directly: (world) => sender(world.client('shop:app'), (command) => [command]),
  'in MULTI': (world) =>
    sender(world.client('shop:app'), (command) => [['MULTI'], command, ['EXEC']]),
  'from a script': (world) =>
    sender(world.client('shop:app'), (command) => [['EVAL', CALL, '1', '{a}', ...command]]),
  forwarded: (world) => sender(world.link('node'), (command) => [command]),
  'forwarded, from a script': (world) =>
    sender(world.link('node'), (command) => [['EVAL', CALL, '1', '{a}', ...command]]),
  'through a proxy, from a script': (world) =>
    sender(world.link('proxy'), (command) => [['EVAL', CALL, '1', '{a}', ...command]]),
} satisfies Record<string, (world: TenantWorld) => (...command: string[]) => string>;

function sender(client: SimClient, wrap: (command: string[]) => string[][]) {
  return (...command: string[]): string => client.ask(...wrap(command));
}

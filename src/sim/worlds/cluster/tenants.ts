/** The tenants of this world, each with a different durability guarantee. */
import type { z } from 'zod';
import {
  checkedGuardrail,
  DEFAULT_NAMESPACE,
  DEFAULT_TENANT,
  METADATA_KEYS,
  slotOfKey,
  tenantSettingsSchema,
  type Namespace,
  type Tenant,
} from '../../../model/index.ts';
import type { KeyChange, MetaPeer } from '../../../meta/index.ts';
import { BOUND_MS, type ClusterOptions, type Promised } from './scenario.ts';

/** A tenant to create. The default tenant always exists. */
export interface Account {
  readonly name: string;
  /** The number of the tenant and of its only namespace. */
  readonly number: number;
  /** The slot that holds all its keys. If absent, keys are hashed as usual. */
  readonly slot?: number;
  /** The guarantee that its writes are checked against. */
  readonly promised: Promised;
  readonly settings: z.input<typeof tenantSettingsSchema>;
  /** Guardrail values by rule name, in CLI syntax. All are enforced. */
  readonly guardrails?: Readonly<Record<string, string>>;
}

export const DEFAULT_ACCOUNT: Account = {
  name: DEFAULT_TENANT,
  number: 0,
  promised: 'default',
  settings: {},
};

const ACCOUNTS: Readonly<Record<Promised, Account>> = {
  default: DEFAULT_ACCOUNT,
  quorum: { name: 'quorum', number: 1, promised: 'quorum', settings: { ack: 'quorum' } },
  bounded: {
    name: 'bounded',
    number: 2,
    promised: 'bounded',
    settings: { maxUnreplicated: { ms: BOUND_MS } },
  },
  replica: { name: 'replica', number: 3, promised: 'replica', settings: { ack: 'replica' } },
};

/** The account of each client. */
export const accountsOf = ({
  tenants,
  quotas,
  oneShard,
}: Pick<ClusterOptions, 'tenants' | 'quotas' | 'oneShard'>): Account[] =>
  tenants.map((promised) => {
    const { settings, ...account } = ACCOUNTS[promised];
    const home = oneShard === true && promised !== 'default' ? { slot: slotOf(account.name) } : {};
    return { ...account, ...home, settings: { ...settings, ...quotas } };
  });

function slotOf(name: string): number {
  const bytes = Buffer.from(name);
  return slotOfKey(bytes, 0, bytes.length);
}

const TIMEOUT_MS = 2000;

/**
 * Commits the missing tenants, without secrets, and the default tenant's quotas. Call on the
 * leader.
 */
export function createTenants({ state, store }: MetaPeer, accounts: readonly Account[]): void {
  const { settings } = state;
  if (settings === undefined) return;
  const missing = new Map(
    accounts
      .filter(({ name, settings: { maxMemoryBytes } }) => {
        const known = state.tenants.get(name);
        const isUnbound = known?.maxMemoryBytes === undefined && maxMemoryBytes !== undefined;
        return known === undefined || (name === DEFAULT_TENANT && isUnbound);
      })
      .map((account) => [account.name, account]),
  );
  if (missing.size === 0) return;
  const changes = [...missing.values()].flatMap((account) => tenantRecords(account, settings));
  const compares = [...missing.keys()].map((name) => state.unchanged(METADATA_KEYS.tenant(name)));
  store.commit({ compares, changes }, TIMEOUT_MS, () => {});
}

/** The records of a tenant, its default namespace and its guardrails. */
export function tenantRecords(
  account: Account,
  { replicas, createdAtMs }: Pick<Tenant, 'replicas' | 'createdAtMs'>,
): KeyChange[] {
  const { name, number, slot, guardrails = {} } = account;
  const tenant: Tenant = {
    ...tenantSettingsSchema.parse({ replicas, ...account.settings }),
    name,
    number,
    createdAtMs,
  };
  const namespace: Namespace = {
    ...{ tenant: name, name: DEFAULT_NAMESPACE, number, createdAtMs },
    ...(slot === undefined ? {} : { slot }),
  };
  return [
    { kind: 'put', key: METADATA_KEYS.tenant(name), value: JSON.stringify(tenant) },
    {
      kind: 'put',
      key: METADATA_KEYS.namespace(name, DEFAULT_NAMESPACE),
      value: JSON.stringify(namespace),
    },
    ...guardrailsOf(name, guardrails),
  ];
}

function guardrailsOf(tenant: string, values: Readonly<Record<string, string>>): KeyChange[] {
  const rules = Object.entries(values).map(([rule, value]): [string, unknown] => {
    return [rule, { mode: 'enforce', value: checkedGuardrail(rule, value) }];
  });
  if (rules.length === 0) return [];
  const value = JSON.stringify({ tenant, rules: Object.fromEntries(rules) });
  return [{ kind: 'put', key: METADATA_KEYS.guardrail(tenant), value }];
}

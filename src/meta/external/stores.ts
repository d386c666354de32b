/** The supported external stores. */
import { formatAddress, parseAddress } from '../../model/index.ts';
import type { Address, ClientRuntime } from '../../base/runtime/index.ts';
import { ConsulStore } from './consul.ts';
import { EtcdStore } from './etcd.ts';
import type { ExternalStore } from './external-store.ts';
import { ZooKeeperStore } from './zookeeper.ts';

const STORES = ['etcd', 'zookeeper', 'consul'] as const;

export interface StoreAddress {
  readonly kind: (typeof STORES)[number];
  readonly members: readonly Address[];
  /** This cluster's key prefix, without a leading or trailing slash. */
  readonly prefix: string;
  readonly user: { readonly name: string; readonly password: string } | undefined;
}

const FORM =
  /^(?<kind>[a-z]+):\/\/(?:(?:(?<name>[^\s:@/]+):)?(?<password>[^\s@/]+)@)?(?<members>[^\s@/]+)\/(?<prefix>[\w./-]*[\w.-])\/?$/;

export const STORE_FORM =
  "the address of a store with a prefix for this cluster, such as 'etcd://10.0.0.1:2379,10.0.0.2:2379/cachectl/shop'";

/** Undefined if the text does not match `STORE_FORM`. */
export function parseStoreAddress(text: string): StoreAddress | undefined {
  const { kind, name, password, members = '', prefix = '' } = FORM.exec(text.trim())?.groups ?? {};
  const known = STORES.find((one) => one === kind);
  const given = members.split(',');
  const sound = given.flatMap((member) => parseAddress(member) ?? []);
  const isSound = sound.length === given.length && sound.every(({ port }) => port > 0);
  const isPath = !prefix.startsWith('/') && !prefix.includes('//');
  if (known === undefined || !isSound || !isPath) return undefined;
  // Consul has tokens without a name. They are sent as they are, in a header.
  if (known === 'consul' && password !== undefined) {
    return { kind: known, members: sound, prefix, user: { name: '', password } };
  }
  if (name === undefined && password !== undefined) return undefined;
  const user =
    name === undefined || password === undefined
      ? undefined
      : { name: decodeURIComponent(name), password: decodeURIComponent(password) };
  return { kind: known, members: sound, prefix, user };
}

/** Omits the credentials. */
export function formatStoreAddress({ kind, members, prefix }: StoreAddress): string {
  return `${kind}://${members.map((member) => formatAddress(member)).join()}/${prefix}`;
}

export function connectStore(
  runtime: Pick<ClientRuntime, 'network' | 'timers'>,
  address: StoreAddress,
): ExternalStore {
  const Store = { etcd: EtcdStore, zookeeper: ZooKeeperStore, consul: ConsulStore }[address.kind];
  return new Store(runtime, address);
}

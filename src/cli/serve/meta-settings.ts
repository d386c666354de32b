/** The user-facing settings of a meta peer. */
import { nameSchema, parseAddress } from '../../model/index.ts';
import { POLICY_NAMES } from '../../engine/policy/policy-names.ts';
import type { Address } from '../../base/runtime/index.ts';
import { address, choice, count, filePath, word, type Kind } from '../input/kinds.ts';
import { logSettings, machineName, metricsSettings, zoneName } from './role-settings.ts';
import { setting, type Values } from '../input/settings.ts';
import { storeAddress } from './store-address.ts';
import { tlsSettings } from '../tls/tls-settings.ts';

const name = word(
  'a name of up to 63 characters from a-z, 0-9, - and _',
  /^[a-z0-9][a-z0-9_-]{0,62}$/,
);

/** Peer addresses by name. Names and addresses must be unique. */
const peers: Kind<ReadonlyMap<string, Address>> = {
  label: '<name=host:port,…>',
  form: "a list such as 'm1=10.0.0.1:7500,m2=10.0.0.2:7500,m3=10.0.0.3:7500', with unique names and addresses",
  parse: (text) => {
    const parts = text.split(',').map((part) => {
      const [peer = '', at = '', ...rest] = part.trim().split('=');
      const parsed = parseAddress(at);
      const isSound = nameSchema.safeParse(peer).success && rest.length === 0;
      return isSound && parsed !== undefined && parsed.port > 0
        ? ([peer, parsed] as const)
        : undefined;
    });
    const known = parts.filter((part) => part !== undefined);
    const names = new Set(known.map(([peer]) => peer));
    const addresses = new Set(known.map(([, at]) => address.format(at)));
    const isSound = names.size === parts.length && addresses.size === parts.length;
    return isSound ? new Map(known) : undefined;
  },
  format: (value) => [...value].map(([peer, at]) => `${peer}=${address.format(at)}`).join(','),
};

const webAddress: Kind<URL> = {
  label: '<url>',
  form: 'an http or https URL',
  parse: (text) => {
    const url = URL.canParse(text) ? new URL(text) : undefined;
    return url !== undefined && /^https?:$/.test(url.protocol) ? url : undefined;
  },
  format: ({ origin }) => origin,
};

const cluster = <T>(kind: Kind<T>, fallback: T, summary: string) => ({
  ...setting(kind, fallback, summary),
  group: 'NEW CLUSTER',
});

export const metaSettings = {
  name: setting(name, 'm1', 'Name of the peer.'),
  listen: setting(
    address,
    undefined,
    "Address for peers, nodes and clients. Default: this peer's address in --peers (all " +
      'interfaces for a host name), or 127.0.0.1:7500.',
  ),
  http: setting(address, undefined, 'Address of the HTTP API and the console. Default: disabled.'),
  zone: setting(
    zoneName,
    undefined,
    'Availability zone of the peer, for `sim capture`. Default: that of a node on the same host.',
  ),
  machine: setting(
    machineName,
    undefined,
    'Machine of the peer, for `sim capture`. Default: that of a node on the same host.',
  ),
  peers: setting(
    peers,
    undefined,
    'All peers of a new group, identical on each peer. If omitted, a new peer waits for `meta add`.',
  ),
  'data-dir': setting(
    word('a path of at most 4096 characters', /^[^\0]{1,4096}$/),
    undefined,
    'Data directory of this peer. With --store, it is used only by `meta migrate --to embedded`.',
  ),
  store: {
    ...setting(storeAddress, undefined, 'External store for the metadata, identical on all peers.'),
    isConfidential: true,
  },
  'store-ca': setting(
    filePath,
    undefined,
    'CA certificates of the store. Enables TLS to the store.',
  ),
  'store-cert': setting(filePath, undefined, 'Client certificate for the store (mTLS).'),
  'store-key': setting(filePath, undefined, 'Private key of --store-cert.'),
  cluster: setting(
    name,
    'cachectl',
    'Name of the group. Peers and data of other groups are rejected.',
  ),
  'admin-token': {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Token required for all connections. If omitted, the peer listens on loopback addresses only.',
    ),
    secret: true,
  },
  'admin-token-digests': {
    ...setting(
      word('SHA-256 digests in hex, separated by commas', /^[0-9a-f]{64}(?:,[0-9a-f]{64})*$/),
      undefined,
      'SHA-256 digests of admin tokens, in hex and separated by commas. Requires the peer token.',
    ),
    secret: true,
  },
  'peer-token': {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Token with which peers authenticate each other, instead of the admin token. It and all join tokens then need a member certificate.',
    ),
    secret: true,
  },
  'alt-peer-token': {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Also accepted as the peer token, during a rotation.',
    ),
    secret: true,
  },
  'join-token': {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Token with the role `join`, for nodes and proxies. Requires the admin or peer token.',
    ),
    secret: true,
  },
  'alt-join-token': {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Also accepted as the join token, during a rotation.',
    ),
    secret: true,
  },
  ...metricsSettings,
  'alert-webhook': {
    ...setting(
      webAddress,
      undefined,
      'Webhook URL for SLO alerts. Default: alerts go to the audit log only.',
    ),
    isConfidential: true,
  },
  shards: cluster(count({ min: 1, max: 16_384 }), 64, 'Initial number of shards.'),
  replicas: cluster(count({ min: 0, max: 8 }), 1, 'Replicas per shard.'),
  policy: cluster(
    choice(POLICY_NAMES),
    'tinylfu',
    'Eviction policy of the tenant `default`. noeviction rejects writes when memory is full.',
  ),
  'open-to-all': cluster(
    choice(['no', 'yes'] as const),
    'no',
    'Whether nodes accept remote clients while the tenant `default` has no secret.',
  ),
  'initial-nodes': cluster(
    count({ min: 1, max: 10_000 }),
    1,
    'Number of nodes to wait for, up to ten seconds, before the initial shard placement.',
  ),
  ...tlsSettings,
  ...logSettings,
};

export type MetaSettingValues = Values<typeof metaSettings>;

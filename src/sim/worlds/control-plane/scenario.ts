/** The schema of control plane scenarios, and their generation from a seed. */
import { z } from 'zod';
import { LEASE_TIMES } from '../../../model/index.ts';
import {
  drawDisk,
  drawFaults,
  drawNetwork,
  drawPeers,
  type FaultProfile,
  withMaxDrift,
} from '../../runner/draw.ts';
import { NEVER, Stream, type Draws } from '../../kernel/keyed-random.ts';
import type { Fault } from '../../faults/index.ts';
import { SCENARIO_VERSION, type Scenario } from '../../runner/scenario.ts';

const count = z.int().min(0);
const base = { id: count, client: count, thinkMs: count };
const group = z.enum(['a', 'b']);
const key = z.enum(['a/1', 'a/2', 'a/3', 'b/1', 'b/2']);
/** An operation on one key of the group. */
const one = { ...base, key };

export const controlOperation = z.discriminatedUnion('kind', [
  z.strictObject({ ...base, kind: z.literal('read'), group }),
  /** Only if the key is absent. */
  z.strictObject({ ...one, kind: z.literal('create') }),
  /** Only if the key is unchanged since the client last saw it. */
  z.strictObject({ ...one, kind: z.literal('update') }),
  z.strictObject({ ...one, kind: z.literal('put') }),
  /** Only if the key exists. */
  z.strictObject({ ...one, kind: z.literal('remove') }),
  /** Puts two keys if both are unchanged since the client last saw them. */
  z.strictObject({ ...base, kind: z.literal('pair'), group }),
  /** Deletes all keys of the group. */
  z.strictObject({ ...base, kind: z.literal('sweep'), group }),
  /** Compacts the history, keeping the last `keep` revisions. */
  z.strictObject({ ...base, kind: z.literal('compact'), keep: count }),
  /** Drains or undrains a node through the admin API. */
  z.strictObject({ ...base, kind: z.enum(['drain', 'undrain']), node: z.string() }),
  /** Transfers the leadership. */
  z.strictObject({ ...base, kind: z.literal('transfer') }),
  /**
   * A tenant operation of the admin API. `-seen` makes it conditional on the last seen revision.
   */
  z.strictObject({
    ...base,
    kind: z.literal('tenant'),
    tenant: z.enum(['shop', 'blog']),
    action: z.enum(['show', 'create', 'update', 'update-seen', 'delete', 'delete-seen']),
  }),
]);

export const controlOptions = z.strictObject({
  electionTimeoutMs: z.int().min(2),
  heartbeatIntervalMs: z.int().min(1),
  snapshotChunkBytes: z.int().min(1),
  /** A peer takes a snapshot after this many entries. */
  snapshotEveryEntries: z.int().min(1),
  trailingEntries: count,
  /** The number of revisions kept for watches. */
  historyRevisionsMax: z.int().min(1),
  callTimeoutMs: z.int().min(1),
  leaseMs: z.int().min(10),
  marginMs: z.int().min(0),
  shards: z.int().min(1).max(64),
  replicas: z.int().min(0).max(8),
  /** Key prefixes, with one watcher each. */
  watched: z.array(z.string()).readonly(),
  /**
   * Disables the leader's adaptive timeouts. No invariant may depend on them, and they outlast the
   * faults that would expose a bug.
   */
  isImpatient: z.boolean().optional(),
});

export type ControlOperation = z.infer<typeof controlOperation>;
export type TenantRequest = Extract<ControlOperation, { kind: 'tenant' }>;
export type ControlOptions = z.infer<typeof controlOptions>;
export type ControlScenario = Scenario<ControlOptions, ControlOperation>;

export const CONTROL_FAULTS = {
  kinds: [
    ...(['cut', 'isolate', 'slowLinks', 'reset', 'halfOpen', 'crash', 'pause', 'slow'] as const),
    ...(['clock', 'diskError', 'diskFull', 'diskStall', 'sleep'] as const),
    'starve' as const,
  ],
  signals: ['leader', 'candidate', 'leading', 'snapshotInstalled', 'failover', 'restart'],
  faultsMax: 8,
  lengthMsMax: 4000,
} as const satisfies Partial<FaultProfile>;

const TIMING = { warmUpMs: 8000, faultsMs: 12_000, convergeMs: 90_000 } as const;

/** The first letter of a process's name gives its role. */
export const META_PEERS = ['m1', 'm2', 'm3'] as const;
export const STORE_MEMBERS = ['e1', 'e2', 'e3'] as const;
export const isStoreMember = (name: string): boolean => name.startsWith('e');
export const isNode = (name: string): boolean => name.startsWith('n');
export const isClient = (name: string): boolean => name.startsWith('c') || isTenantClient(name);
export const isTenantClient = (name: string): boolean => name.startsWith('t');

const CLIENTS = 3;
const NODES_DEFAULT = 3;
const OPERATIONS_A_CLIENT = 30;
/** One client sends only administrative operations. */
const ADMINISTRATOR = CLIENTS;
const ADMINISTRATION_MAX = 6;
const TENANT_CLIENTS = 2;
const OPERATIONS_A_TENANT_CLIENT = 20;
/** Above the ids of the other clients' operations. */
const TENANT_ID = 10_000;
const CUT_OFFS_MAX = 2;
/** Above the ids of the swarm's faults. */
const CUT_OFF_ID = 100_000;
/** Separate id ranges for the other targeted faults. */
const LOST_DISK_ID = 200_000;
const ISLAND_ID = 300_000;

/** Where the metadata is stored: on the peers' disks, or in an external store. */
export type Keeper = 'peers' | 'store';

export const WORLD_NAMES = { peers: 'control-plane', store: 'external-store' } as const;

const isOfDisk = (kind: string): boolean => kind.startsWith('disk');

/** With an external store the peers have no data, so there are no disk faults. */
export const EXTERNAL_FAULTS = {
  ...CONTROL_FAULTS,
  kinds: CONTROL_FAULTS.kinds.filter((kind) => !isOfDisk(kind)),
};

/** @param peerCount the total number of meta peers and nodes */
export function drawControlScenario(
  seed: number,
  peerCount?: number,
  keeper: Keeper = 'peers',
): ControlScenario {
  const nodes = Math.max(1, (peerCount ?? META_PEERS.length + NODES_DEFAULT) - META_PEERS.length);
  const numbered = (letter: string, many: number): string[] =>
    Array.from({ length: many }, (_, i) => `${letter}${i + 1}`);
  const names = [
    ...META_PEERS,
    ...(keeper === 'store' ? STORE_MEMBERS : []),
    ...numbered('n', nodes),
    ...numbered('c', CLIENTS),
    ...numbered('t', TENANT_CLIENTS),
  ];
  const peers = withMaxDrift(drawPeers(seed, names, 3), new Stream(seed, 'control: drift'), [1, 2]);
  const troubled = peers.filter(({ name }) => !isClient(name));
  return {
    version: SCENARIO_VERSION,
    world: WORLD_NAMES[keeper],
    seed,
    timing: TIMING,
    peers,
    // Unlike Raft messages, RPC calls have no checksum of their own and rely on TCP's.
    network: { ...drawNetwork(seed), bitFlip: NEVER, replay: NEVER },
    disk: drawDisk(seed),
    options: drawOptions(seed, nodes),
    faults: [
      ...drawFaults(seed, {
        peers: troubled,
        faultsMs: TIMING.faultsMs,
        ...(keeper === 'store' ? EXTERNAL_FAULTS : CONTROL_FAULTS),
      }),
      ...drawCutOffs(seed, numbered('n', nodes)),
      ...(keeper === 'store' ? drawIsland(seed, numbered('n', nodes)) : drawLostDisk(seed)),
    ],
    operations: [
      ...drawClientOperations(seed),
      ...drawAdministration(seed, nodes),
      ...drawTenantOperations(seed),
    ],
  };
}

/**
 * Tests leases: a node is isolated while it holds one. In half of the cases the leader that granted
 * it is isolated too.
 */
function drawCutOffs(seed: number, nodes: readonly string[]): Fault[] {
  const stream = new Stream(seed, 'control: cut off');
  const amount = stream.between(0, CUT_OFFS_MAX, 0);
  return Array.from({ length: amount }, (_, i) => stream.sequence(1, i)).flatMap((draws, i) => {
    const atMs = draws.between(0, TIMING.faultsMs - 4000);
    const id = CUT_OFF_ID + i * 2;
    const forMs = draws.between(1000, 6000);
    const peer = draws.pick(nodes);
    const cutOff: Fault = { id, atMs, kind: 'isolate', peer, direction: 'both', forMs };
    if (draws.chance([1, 2])) return [cutOff];
    const loss: Fault = {
      id: id + 1,
      kind: 'isolate',
      peer: '@leader',
      direction: 'both',
      atMs: atMs + draws.between(0, 300),
      forMs: draws.between(1000, 4000),
    };
    return [cutOff, loss];
  });
}

/**
 * Tests the leader's checks with the store: it is partitioned together with one node, for long
 * enough that the others continue without both.
 */
function drawIsland(seed: number, nodes: readonly string[]): Fault[] {
  const draws = new Stream(seed, 'control: island').sequence(0);
  if (draws.chance([1, 2])) return [];
  const node = draws.pick(nodes);
  const rest = [...META_PEERS, ...STORE_MEMBERS, ...nodes].filter((name) => name !== node);
  const links = rest.map((other) => `@leader~${other}`);
  const atMs = draws.between(0, TIMING.faultsMs - 4000);
  return [{ id: ISLAND_ID, atMs, kind: 'cut', links, forMs: draws.between(3000, 6000) }];
}

/**
 * Tests disk identities: a meta peer restarts without the entries that it had acknowledged. In half
 * of the cases one other peer lags, and the third, which has all entries, is isolated.
 */
function drawLostDisk(seed: number): Fault[] {
  const draws = new Stream(seed, 'control: lost disk').sequence(0);
  if (draws.chance([2, 3])) return [];
  const peer = draws.pick(META_PEERS);
  const behindMs = draws.between(300, 1500);
  const atMs = draws.between(behindMs, TIMING.faultsMs - 4000);
  const restartMs = draws.between(0, 1000);
  const loss: Fault = { id: LOST_DISK_ID, atMs, kind: 'wipe', peer, restartMs };
  if (draws.chance([1, 2])) return [loss];
  const others = META_PEERS.filter((name) => name !== peer);
  const behind = draws.pick(others);
  const isolation = { kind: 'isolate', direction: 'both' } as const;
  return [
    { ...isolation, id: LOST_DISK_ID + 1, atMs: atMs - behindMs, peer: behind, forMs: behindMs },
    loss,
    ...others
      .filter((name) => name !== behind)
      .map((name) => ({
        ...isolation,
        id: LOST_DISK_ID + 2,
        atMs,
        peer: name,
        forMs: draws.between(2000, 4000),
      })),
  ];
}

function drawOptions(seed: number, nodes: number): ControlOptions {
  const draws = new Stream(seed, 'control: options').sequence(0);
  return {
    electionTimeoutMs: draws.between(300, 800),
    heartbeatIntervalMs: draws.between(40, 100),
    snapshotChunkBytes: draws.pick([500, 4096, 512 * 1024]),
    snapshotEveryEntries: draws.chance([1, 2]) ? draws.between(5, 40) : 1000,
    trailingEntries: draws.pick([0, 3, 10]),
    historyRevisionsMax: draws.pick([2, 5, 20, 10_000]),
    callTimeoutMs: draws.between(500, 2500),
    ...draws.pick([
      { leaseMs: LEASE_TIMES.leaseMs, marginMs: LEASE_TIMES.marginMs },
      // Long enough for a new leader to be elected and act while a lease is still held.
      { leaseMs: 3000, marginMs: 300 },
    ]),
    shards: draws.pick([1, 3, 4]),
    replicas: draws.between(0, Math.min(2, nodes - 1)),
    watched: ['sim/a/', 'sim/', ''],
    isImpatient: !draws.chance([1, 2]),
  };
}

function drawClientOperations(seed: number): ControlOperation[] {
  const stream = new Stream(seed, 'control: operations');
  const paceMs = stream.between(20, 500, 0);
  return Array.from({ length: CLIENTS * OPERATIONS_A_CLIENT }, (_, id) =>
    drawClientOperation(id, Math.floor(id / OPERATIONS_A_CLIENT), paceMs, stream.sequence(1, id)),
  );
}

function drawClientOperation(
  id: number,
  client: number,
  paceMs: number,
  draws: Draws,
): ControlOperation {
  const common = { id, client, thinkMs: draws.between(0, paceMs) };
  const kind = draws.pick([
    ...(['read', 'read', 'read', 'create', 'create', 'update', 'update'] as const),
    ...(['update', 'put', 'remove', 'pair', 'pair', 'sweep'] as const),
  ]);
  switch (kind) {
    case 'read':
    case 'pair':
    case 'sweep':
      return { ...common, kind, group: draws.pick(['a', 'a', 'b'] as const) };
    case 'create':
    case 'update':
    case 'put':
    case 'remove':
      return { ...common, kind, key: draws.pick(key.options) };
  }
}

function drawAdministration(seed: number, nodes: number): ControlOperation[] {
  const stream = new Stream(seed, 'control: administration');
  const amount = stream.between(0, ADMINISTRATION_MAX, 0);
  return Array.from({ length: amount }, (_, i): ControlOperation => {
    const draws = stream.sequence(1, i);
    const id = CLIENTS * OPERATIONS_A_CLIENT + i;
    const common = { id, client: ADMINISTRATOR, thinkMs: draws.between(100, 4000) };
    const kind = draws.pick([
      'transfer',
      'transfer',
      'compact',
      'drain',
      'drain',
      'undrain',
    ] as const);
    switch (kind) {
      case 'transfer':
        return { ...common, kind };
      case 'compact':
        return { ...common, kind, keep: draws.below(4) };
      case 'drain':
      case 'undrain':
        return { ...common, kind, node: `n${draws.between(1, nodes)}` };
    }
  });
}

/** `client` numbers the tenant clients separately from the store clients. */
function drawTenantOperations(seed: number): ControlOperation[] {
  const stream = new Stream(seed, 'control: tenants');
  const paceMs = stream.between(50, 800, 0);
  const amount = TENANT_CLIENTS * OPERATIONS_A_TENANT_CLIENT;
  return Array.from({ length: amount }, (_, i): ControlOperation => {
    const draws = stream.sequence(1, i);
    return {
      id: TENANT_ID + i,
      client: i % TENANT_CLIENTS,
      thinkMs: draws.between(0, paceMs),
      kind: 'tenant',
      tenant: draws.pick(['shop', 'shop', 'blog']),
      action: draws.pick([
        ...(['show', 'show', 'create', 'create', 'create', 'update'] as const),
        ...(['update-seen', 'update-seen', 'delete', 'delete-seen'] as const),
      ]),
    };
  });
}

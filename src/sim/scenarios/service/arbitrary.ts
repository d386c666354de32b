/**
 * Generates service scenarios as plain file data, which fast-check can shrink. The caller passes
 * its own copy of fast-check.
 */
import type FastCheck from 'fast-check';
import type { Raw } from '../scenario-source.ts';
import { STALL_EVERY_MS, STALL_MS, STALLS } from '../../worlds/cluster/scenario.ts';
import { problemsOf } from './checks.ts';
import { SERVICE_FILE_VERSION, serviceFileSchema } from './schema.ts';
import { STEPS } from './steps/index.ts';

type Arbitrary<T> = FastCheck.Arbitrary<T>;

const LASTS_MS = 8000;
const INCIDENTS_MAX = 8;
const TICK_MS = 250;
/** By this time the leader has queried the replicas of a silent node, and awaits their replies. */
const REPLACED_MS = 1250;

/** A consistent combination of topology, tenants, traffic, faults and operations. */
export function serviceFileArbitrary(fc: typeof FastCheck): Arbitrary<Raw> {
  const cluster = fc
    .record({ nodes: fc.integer({ min: 3, max: 6 }), replicas: fc.constantFrom(1, 2, 2) })
    .chain(({ nodes, replicas }) =>
      fc.record({
        nodes: fc.constant(nodes),
        replicas: fc.constant(replicas),
        shards: fc.constantFrom(1, 8, 16),
      }),
    );
  const quorum = { shop: { ack: 'quorum' } };
  const tenants = fc.constantFrom({}, quorum, { ...quorum, cart: { ack: 'replica' } });
  const services = fc
    .tuple(cluster, tenants)
    .chain(([topology, who]) =>
      fc.record({
        version: fc.constant(SERVICE_FILE_VERSION),
        title: fc.constant('Drawn'),
        lasts: fc.constant(`${LASTS_MS}ms`),
        cluster: fc.constant(topology),
        tenants: fc.constant(who),
        traffic: fc.record({ some: groupArbitrary(fc, Object.keys(who)) }),
        timeline: fc
          .array(incidentArbitrary(fc, topology), { maxLength: INCIDENTS_MAX })
          .map((incidents) => incidents.flat()),
      }),
    )
    .map((raw) => ({ ...raw, timeline: fitting(raw) }));
  // Very short faults rarely expose bugs, so disable the bias towards small values.
  return fc.noBias(services);
}

/** Steps that contradict an earlier one are left out. */
function fitting(raw: { readonly timeline: readonly Raw[] }): readonly Raw[] {
  const kept: Raw[] = [];
  for (const step of raw.timeline) {
    const service = serviceFileSchema.parse({ ...raw, timeline: [...kept, step] });
    if (problemsOf(service).next().done === true) kept.push(step);
  }
  return kept;
}

function groupArbitrary(fc: typeof FastCheck, tenants: readonly string[]): Arbitrary<Raw> {
  return fc.record({
    client: fc.constant('plain'),
    tenant: fc.constantFrom('default', ...tenants),
    processes: fc.integer({ min: 1, max: 3 }),
    rate: fc.integer({ min: 1, max: 30 }).map((tens) => `${tens * 10}/s`),
    keys: fc.integer({ min: 1, max: 300 }),
    pick: fc.constantFrom('uniform', 'zipf'),
    reads: fc.constantFrom('90%', '50%', '0%'),
    size: fc.constantFrom('100b', '100b to 4kb'),
    ttl: fc.constantFrom('10m', '2s'),
  });
}

interface Topology {
  readonly nodes: number;
  readonly shards: number;
}

const nodeNames = ({ nodes }: Topology): string[] =>
  Array.from({ length: nodes }, (_, i) => `n${i + 1}`);

/**
 * One incident: a single step, or correlated faults. For example, a slow link is then cut, a node
 * dies while its replicas differ in lag, or a full sync runs over a slow network.
 */
function incidentArbitrary(fc: typeof FastCheck, cluster: Topology): Arbitrary<Raw[]> {
  return fc.oneof(
    stepArbitrary(fc, cluster).map((step) => [step]),
    worseningLink(fc, cluster),
    slowReturn(fc, cluster),
    deathApart(fc, cluster),
    unawarePrimary(fc, cluster),
  );
}

/**
 * A node's incoming or outgoing traffic is delayed; later, at least its outgoing traffic is cut.
 */
function worseningLink(fc: typeof FastCheck, cluster: Topology): Arbitrary<Raw[]> {
  const names = nodeNames(cluster);
  return fc
    .record({
      node: fc.constantFrom(...names),
      isToPeers: fc.constantFrom(true, true, false),
      at: ticks(fc, 2000),
      by: fc.constantFrom(20, 300),
      hearsLate: fc.boolean(),
      cutAfter: ticks(fc, 1500),
      oneWay: fc.constantFrom(true, true, false),
      lasts: ticks(fc, 4000),
      isSlow: mostly(fc),
      isCut: mostly(fc),
    })
    .map(({ node, isToPeers, at, by, hearsLate, cutAfter, oneWay, lasts, isSlow, isCut }) => {
      const others = isToPeers ? 'peers' : names.filter((name) => name !== node);
      const [between, and] = hearsLate ? [others, node] : [node, others];
      const late = { between, and, oneWay: true, by: ms(by), for: ms(cutAfter + lasts) };
      const lost = { between: node, and: others, oneWay, for: ms(lasts) };
      return [
        ...(isSlow ? [{ at: ms(at), do: 'slow-network', ...late }] : []),
        ...(isCut ? [{ at: ms(at + cutAfter), do: 'partition', ...lost }] : []),
      ];
    });
}

/** A node is partitioned from another and then dies, so its last writes are not on all replicas. */
function deathApart(fc: typeof FastCheck, cluster: Topology): Arbitrary<Raw[]> {
  return fc
    .record({
      nodes: fc.shuffledSubarray(nodeNames(cluster), { minLength: 2, maxLength: 2 }),
      at: ticks(fc, 2000),
      deathAfter: ticks(fc, 1500),
      restart: ticks(fc, 4000),
      isApart: mostly(fc),
      isDying: mostly(fc),
    })
    .map(({ nodes: [node, other], at, deathAfter, restart, isApart, isDying }) => {
      const apart = { between: node, and: other, for: ms(deathAfter + restart) };
      const death = { who: node, restart: ms(restart) };
      return [
        ...(isApart ? [{ at: ms(at), do: 'partition', ...apart }] : []),
        ...(isDying ? [{ at: ms(at + deathAfter), do: 'crash', ...death }] : []),
      ];
    });
}

/** A node dies and restarts, and its full syncs run over a slow network. */
function slowReturn(fc: typeof FastCheck, cluster: Topology): Arbitrary<Raw[]> {
  const names = nodeNames(cluster);
  return fc
    .record({
      node: fc.constantFrom(...names),
      at: ticks(fc, 2000),
      restart: ticks(fc, 1000),
      by: fc.constantFrom(20, 20, 250),
      lasts: ticks(fc, 2000),
      isDying: mostly(fc),
      isSlow: mostly(fc),
    })
    .map(({ node, at, restart, by, lasts, isDying, isSlow }) => {
      const sides = { between: node, and: names.filter((name) => name !== node) };
      const crash = { at: ms(at), do: 'crash', who: node, restart: ms(restart) };
      // The full syncs begin only after the node is declared dead.
      const slow = { at: ms(at), do: 'slow-network', ...sides, by: ms(by), for: ms(2000 + lasts) };
      return [...(isDying ? [crash] : []), ...(isSlow ? [slow] : [])];
    });
}

/**
 * A primary that is partitioned from the meta peers is replaced without noticing, because its
 * machine stalls repeatedly, clocks included. Another node still reaches the leader, but no longer
 * receives its messages.
 */
function unawarePrimary(fc: typeof FastCheck, cluster: Topology): Arbitrary<Raw[]> {
  const names = nodeNames(cluster);
  return fc
    .record({
      nodes: fc.shuffledSubarray(names, { minLength: 2, maxLength: 2 }),
      at: ticks(fc, 2000),
      isApart: mostly(fc),
      isStalling: mostly(fc),
      isSlow: mostly(fc),
      isUnreported: mostly(fc),
    })
    .map(({ nodes: [node, other], at, isApart, isStalling, isSlow, isUnreported }) => {
      const others = names.filter((name) => name !== node);
      const apart = { between: node, and: 'peers', for: '3500ms' };
      const slow = { between: others, and: 'peers', oneWay: true, by: '400ms', for: '3500ms' };
      const unreported = { between: 'peers', and: other, oneWay: true, for: '2s' };
      const stalls = Array.from({ length: STALLS }, (_, i) => ({
        at: ms(at + i * STALL_EVERY_MS),
        do: 'sleep',
        who: node,
        for: ms(STALL_MS),
        wallClock: 'stands',
      }));
      return [
        ...(isApart ? [{ at: ms(at), do: 'partition', ...apart }] : []),
        ...(isSlow ? [{ at: ms(at), do: 'slow-network', ...slow }] : []),
        ...(isStalling ? stalls : []),
        ...(isUnreported ? [{ at: ms(at + REPLACED_MS), do: 'partition', ...unreported }] : []),
      ];
    });
}

/** Milliseconds in whole ticks. */
const ticks = (fc: typeof FastCheck, msMax: number): Arbitrary<number> =>
  fc.integer({ min: 1, max: msMax / TICK_MS }).map((many) => many * TICK_MS);

const ms = (milliseconds: number): string => `${milliseconds}ms`;

/** Usually true; shrinks to false. */
const mostly = (fc: typeof FastCheck): Arbitrary<boolean> =>
  fc.option(fc.constant(true), { nil: false, freq: 9 });

/** @param cluster the topology whose nodes the step may name */
function stepArbitrary(fc: typeof FastCheck, cluster: Topology): Arbitrary<Raw> {
  const names = nodeNames(cluster);
  const node = fc.constantFrom(...names);
  const time = (msMax: number): Arbitrary<string> => ticks(fc, msMax).map(ms);
  const at = time(LASTS_MS / 2);
  const lasts = time(LASTS_MS / 2 - TICK_MS);
  const anybody = fc.constantFrom(...names, ...names, 'leader', 'm1', 'm2');
  const drawing = { fc, names, shards: cluster.shards, node, anybody, lasts, time };
  const steps = [...STEPS.values()].flatMap(({ do: what, draw }) =>
    draw === undefined ? [] : [fc.record({ at, do: fc.constant(what), ...draw(drawing) })],
  );
  return fc.oneof(...steps);
}

/**
 * A member's side of a control plane outage: it asks the stand-ins for its shares of connection quotas.
 *
 * A proxy that has not been able to register also takes its state from them:
 * - It starts to serve only if the stand-in has no leader either, and only while a stand-in answers.
 * - It follows the stand-in's changes, so a secret that a leader revokes is revoked here too.
 * - Once the stand-in has a leader, the proxy has `REGISTER_MS` to register, and then stops serving.
 *
 * A registered proxy that is cut off from the leader keeps serving. It takes tenants, users and guardrails
 * from a stand-in that has the leader, so that it too stops accepting revoked secrets.
 */
import { isDeepStrictEqual } from 'node:util';
import { CachectlError, hasFeature, type NodeId } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import {
  candidatesAmong,
  standInsAmong,
  tokenProof,
  type KnownNodes,
  type KnownNodesStore,
  type RelayedPushes,
  type StandInAnswer,
  type StandInCall,
} from './protocol.ts';
import { RelayedState } from './relayed-state.ts';
import { StandInLink } from './stand-in-link.ts';
import { StandIn, type StandInHost } from './stand-in.ts';

const CALL_MS = 200;
/** The next stand-in is followed when those before it have been silent for this long. */
const SILENT_MS = 1000;
/** Long enough to change to the next stand-in. */
const LEASE_MS = 3000;
/** The leader first has to declare the previous process dead, which takes up to 10 s under load. */
const REGISTER_MS = 15_000;
const KNOWN_NODES_MAX = 16;

type Handlers = {
  [Topic in keyof RelayedPushes as `on${Capitalize<Topic>}`]-?: (
    push: NonNullable<RelayedPushes[Topic]>,
  ) => void;
};

export interface OutageHost extends StandInHost {
  readonly updates: Handlers;
  readonly options: StandInHost['options'] & {
    readonly knownNodes?: KnownNodesStore | undefined;
    readonly onRefused?: (error: CachectlError) => void;
  };
  readonly link:
    | { readonly clusterId: string | undefined; readonly lease: { giveUp(): void } }
    | undefined;
  clockUs(): number;
  extendLease(untilUs: number): void;
  /** Samples the tenants' demands, as each heartbeat does. */
  report(): unknown;
}

type Target = KnownNodes['nodes'][number] & { readonly bootId?: string };

interface Asked {
  readonly link: StandInLink;
  answeredAtMs: number;
  /** Its state is to replace that of this proxy. */
  wantsState: boolean;
}

export class Outage {
  /** The cluster whose state this proxy has taken from a stand-in. */
  clusterId: string | undefined;
  readonly #host: OutageHost;
  readonly #runtime: Runtime;
  readonly #isProxy: () => boolean;
  readonly #state = new RelayedState();
  readonly #standIn: StandIn;
  /** In the order of preference. */
  #asked = new Map<string, Asked>();
  #saved: KnownNodes | undefined;
  #version: string | undefined;
  #leaderAtMs: number;
  #callAtMs: number;
  /** When a stand-in last said that it has no leader. */
  #outageAtMs = -Infinity;

  constructor(host: OutageHost, runtime: Runtime, isProxy: () => boolean) {
    this.#host = host;
    this.#runtime = runtime;
    this.#isProxy = isProxy;
    this.#standIn = new StandIn(host, this.#state);
    this.#saved = host.options.knownNodes?.atStart;
    this.#leaderAtMs = this.#nowMs();
    // The meta peers get the first chance.
    this.#callAtMs = this.#leaderAtMs + 2 * CALL_MS;
  }

  /** To be called with each push. */
  note(pushes: Partial<RelayedPushes>): void {
    this.#state.note(pushes);
    const { link, options } = this.#host;
    const clusterId = link?.clusterId;
    if (pushes.map === undefined || clusterId === undefined) return;
    if (this.clusterId !== undefined && this.clusterId !== clusterId) {
      link?.lease.giveUp();
      const message = `this proxy has served cluster ${this.clusterId}, and the meta peers now serve ${clusterId}`;
      options.onRefused?.(
        new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint: 'Start it again.' }),
      );
    }
    if (options.knownNodes === undefined) return;
    const nodes = candidatesAmong(pushes.map.nodes)
      .slice(0, KNOWN_NODES_MAX)
      .map(({ id, host, replicationPort }) => ({ id, host, replicationPort }));
    if (nodes.length === 0 || isDeepStrictEqual(this.#saved, { clusterId, nodes })) return;
    this.#saved = { clusterId, nodes };
    options.knownNodes.save(this.#saved);
  }

  /** Answers another member, as its stand-in. Undefined: the call is refused. */
  answer(text: string): string | undefined {
    const nowMs = this.#nowMs();
    return this.#standIn.answer(text, nowMs, this.#host.hasLeader() ? 0 : nowMs - this.#leaderAtMs);
  }

  /** To be called about ten times a second. */
  tick(): void {
    const host = this.#host;
    const nowMs = this.#nowMs();
    if (host.hasLeader()) this.#leaderAtMs = nowMs;
    if (nowMs < this.#callAtMs || host.link === undefined) return;
    this.#callAtMs = nowMs + CALL_MS;
    if (this.clusterId !== undefined && !this.#isRegistered) host.report();
    const clusterId = host.clusterId ?? this.#saved?.clusterId;
    const isProxy = this.#isProxy();
    const demands = host.hasLeader() ? undefined : (this.#demands() ?? (isProxy ? [] : undefined));
    if (clusterId === undefined || demands === undefined) {
      this.#connect([]);
      return;
    }
    for (const [{ id, bootId = '' }, { link, wantsState }] of this.#connect(this.#targets())) {
      const proof = tokenProof(host.options.token, clusterId, id);
      link.call({ clusterId, bootId, proof, id: host.self, isProxy, demands, wantsState });
    }
  }

  close(): void {
    this.#callAtMs = Infinity;
    this.#connect([]);
  }

  get #isRegistered(): boolean {
    return this.#host.link?.clusterId !== undefined;
  }

  /** Undefined if no tenant has a connection quota. */
  #demands(): StandInCall['demands'] | undefined {
    const limited = [...this.#host.tenants.all()].filter((it) => it.connectionsMax < Infinity);
    if (limited.length === 0) return undefined;
    return limited
      .filter(({ connections, connectionsWanted }) => connections + connectionsWanted > 0)
      .map(({ record, connections: held, connectionsWanted: wanted, connectionsMax: share }) => ({
        tenant: record.name,
        held,
        wanted,
        share,
      }));
  }

  #targets(): readonly Target[] {
    // Only some nodes may have this proxy's token.
    if (!this.#isRegistered) return this.#saved?.nodes ?? [];
    const { nodes = [] } = this.#state.map ?? {};
    return hasFeature(this.#host.featureVersion, 'standIns') ? standInsAmong(nodes) : [];
  }

  /** Keeps links to these nodes, and to no others. */
  #connect(targets: readonly Target[]): Array<readonly [Target, Asked]> {
    const before = this.#asked;
    this.#asked = new Map();
    const linked = targets.map((target) => {
      const { id, host, replicationPort: port } = target;
      const key = keyOf(id, host, port);
      const asked: Asked = before.get(key) ?? {
        link: new StandInLink(this.#runtime.network, { host, port }, (it) => this.#take(asked, it)),
        answeredAtMs: -Infinity,
        wantsState: false,
      };
      this.#asked.set(key, asked);
      return [target, asked] as const;
    });
    for (const [key, { link }] of before) if (!this.#asked.has(key)) link.close();
    return linked;
  }

  #take(asked: Asked, answer: StandInAnswer): void {
    const host = this.#host;
    const nowMs = this.#nowMs();
    asked.answeredAtMs = nowMs;
    asked.wantsState = false;
    const first = [...this.#asked.values()].find((it) => nowMs < it.answeredAtMs + SILENT_MS);
    if (first !== asked || host.hasLeader()) return;
    if (!this.#isRegistered) this.#follow(asked, answer, nowMs);
    else if (this.#isProxy() && answer.hasLeader) this.#followRules(asked, answer);
    for (const { tenant, connections } of answer.shares) {
      host.tenants.shareConnections(tenant, connections, host.clockUs());
    }
  }

  /** For a proxy that is not registered. */
  #follow(asked: Asked, { hasLeader, version, state }: StandInAnswer, nowMs: number): void {
    if (!hasLeader) this.#outageAtMs = nowMs;
    if (nowMs > this.#outageAtMs + REGISTER_MS) return;
    if (state !== undefined) {
      this.#version = version;
      this.#apply(state);
    }
    asked.wantsState = version !== this.#version;
    if (!asked.wantsState) this.#host.extendLease((nowMs + LEASE_MS) * 1000);
  }

  /** For a registered proxy that is cut off. Its link to the leader catches up by itself later. */
  #followRules(asked: Asked, { version, state }: StandInAnswer): void {
    if (state !== undefined) {
      this.#version = version;
      if (state.tenants.revision >= this.#state.tenantsRevision) this.#applyRules(state);
    }
    asked.wantsState = version !== this.#version;
  }

  #applyRules({ access, guardrails, tenants }: RelayedPushes): void {
    // Logins that wait are released with the tenants, and need the others by then.
    this.#host.updates.onAccess(access);
    this.#host.updates.onGuardrails(guardrails);
    this.#host.updates.onTenants(tenants);
  }

  #apply(state: RelayedPushes): void {
    const { map, tenants, functions, config, securePorts } = state;
    const { updates } = this.#host;
    // One stand-in may have missed the last push that another has had.
    const isOlder =
      map.map.epoch < (this.#state.map?.map.epoch ?? 0) ||
      tenants.revision < this.#state.tenantsRevision;
    if (isOlder) return;
    if (this.clusterId === undefined) {
      this.#runtime.log.write('warn', 'no meta leader: serving with the metadata of a node');
    }
    this.clusterId = this.#saved?.clusterId;
    if (securePorts !== undefined) updates.onSecurePorts(securePorts);
    if (config !== undefined) updates.onConfig(config);
    updates.onMap(map);
    updates.onFunctions(functions);
    this.#applyRules(state);
  }

  #nowMs(): number {
    return this.#host.clockUs() / 1000;
  }
}

const keyOf = (id: NodeId, host: string, port: number): string => `${id} ${host} ${port}`;

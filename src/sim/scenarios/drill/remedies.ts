/** The obvious changes to try after a bad result, the least intrusive first. */
import { FEATURE_VERSION, formatSize, hasFeature } from '../../../model/index.ts';
import { unusedName } from '../capture/index.ts';
import type { Raw } from '../scenario-source.ts';
import type { DrillName } from '../service/drill-fields.ts';
import type { ServiceFile } from '../service/schema.ts';
import { mapValues, type Plan } from './failures.ts';
import type { Symptom } from './findings.ts';

export interface Remedy {
  /** As the operator of the real cluster would do it. */
  readonly text: string;
  readonly overlay: Raw;
  /** The tenants that it can help. Default: all. */
  readonly tenants?: readonly string[];
}

export interface Trouble {
  readonly name: DrillName;
  readonly service: ServiceFile;
  readonly plan: Plan;
  /** The tenants that show a symptom. */
  readonly affected: (symptom: Symptom) => readonly string[];
}

const MIB = 1024 ** 2;

export function remediesFor(trouble: Trouble): Remedy[] {
  const { affected } = trouble;
  const isOutage = affected('downtime').length + affected('loss').length > 0;
  return [
    ...(isOutage ? clusterRemedies(trouble) : []),
    ...tenantRemedies(trouble),
    affected('origin').length > 0 && fillLeases(trouble),
  ].filter((remedy) => remedy !== false);
}

function clusterRemedies({ name, service }: Trouble): Array<Remedy | false> {
  const { nodes, peers, proxies, replicas, tellsZones, featureVersion } = service.cluster;
  const change = (text: string, cluster: Raw): Remedy => ({ text, overlay: { cluster } });
  const taken = new Set(service.cluster.zones);
  while (taken.size < 3) unusedName('zone', taken);
  const isZone = name === 'zone-lost';
  const hasFewZones = isZone && new Set(service.cluster.zones).size < 3;
  const isControlPlane = name === 'control-plane-down';
  const three = { nodes: Math.max(3, nodes), zones: [...taken], peers: Math.max(3, peers) };
  const proxied = [...Object.values(service.traffic), ...Object.values(service.queues)]
    .filter(({ via }) => via === 'proxies')
    .map(({ tenant }) => tenant);
  const secondProxy = (text: string, more: Raw): Remedy | false =>
    isZone && proxies === 1 && { ...change(text, { proxies: 2, ...more }), tenants: proxied };
  return [
    secondProxy('a second proxy in another zone', {}),
    isControlPlane &&
      !hasFeature(featureVersion, 'witnesses') &&
      change('cachectl upgrade finalize', { featureVersion: FEATURE_VERSION }),
    isZone && !tellsZones && change('--zone on every node', { tellsZones: true }),
    isZone && peers < 3 && change('3 meta peers', { peers: 3 }),
    peers < 3 && secondProxy('a second proxy in another zone and 3 meta peers', { peers: 3 }),
    hasFewZones && change('3 zones', three),
    !isControlPlane &&
      replicas < 2 &&
      replicas + 1 < nodes &&
      change(`replicas: ${replicas + 1}`, { replicas: replicas + 1 }),
    nodes < 3 &&
      change(replicas === 0 ? '3 nodes and replicas: 1' : '3 nodes', {
        nodes: 3,
        replicas: Math.max(1, replicas),
      }),
    !isControlPlane &&
      replicas < 2 &&
      (replicas === 0 || nodes < 3 || hasFewZones) &&
      change(
        [nodes < 3 && '3 nodes', hasFewZones && '3 zones', 'replicas: 2']
          .filter(Boolean)
          .join(' and '),
        { ...(hasFewZones ? three : { nodes: three.nodes }), replicas: 2 },
      ),
    replicas < 2 && secondProxy('a second proxy in another zone and replicas: 2', { replicas: 2 }),
  ];
}

function tenantRemedies({ service, plan, affected }: Trouble): Array<Remedy | false> {
  type Tenant = ServiceFile['tenants'][string];
  /** @param change false where the remedy does not apply to the tenant */
  const forEach = (symptom: Symptom, text: string, change: (own: Tenant) => Raw | false) => {
    const changes = Object.entries(service.tenants)
      .filter(([name]) => affected(symptom).includes(name))
      .flatMap(([name, own]): Array<[string, Raw]> => {
        const changed = change(own);
        return changed === false ? [] : [[name, changed]];
      });
    return (
      changes.length > 0 && {
        text,
        overlay: { tenants: Object.fromEntries(changes) },
        tenants: changes.map(([name]) => name),
      }
    );
  };
  const { nodes, memory, replicas } = service.cluster;
  const quarter = Math.max(MIB, Math.floor((nodes * memory) / (replicas + 1) / 4));
  const culprit = plan.culprit?.tenant;
  const isCrowded = affected('evictions').length + affected('rejections').length > 0;
  return [
    culprit !== undefined &&
      isCrowded && {
        text: `max-memory for ${culprit}, a quarter of the capacity`,
        overlay: { tenants: { [culprit]: { maxMemory: formatSize(quarter) } } },
      },
    forEach(
      'downtime',
      'ack: primary without max-unreplicated-time, which can lose recent writes',
      ({ ack, maxUnreplicated }) =>
        (ack !== 'primary' || maxUnreplicated !== undefined) && {
          ack: 'primary',
          maxUnreplicated: null,
        },
    ),
    replicas > 0 &&
      forEach('loss', 'ack: quorum', ({ ack }) => ack !== 'quorum' && { ack: 'quorum' }),
    ...(['maxQps', 'maxBandwidth', 'maxConnections', 'maxMemory'] as const).map((quota) =>
      forEach('rejections', `twice the ${quota.replace(/[A-Z]/, '-$&').toLowerCase()}`, (own) => {
        const limit = own[quota];
        return limit !== undefined && { [quota]: 2 * limit };
      }),
    ),
    forEach(
      'rejections',
      'no enforced guardrails',
      ({ guardrails }) => Object.keys(guardrails).length > 0 && { guardrails: null },
    ),
  ];
}

function fillLeases({ service, affected }: Trouble): Remedy | false {
  const groups = Object.entries(service.traffic).filter(
    ([, { tenant, client, loads, reading = 'leases' }]) =>
      affected('origin').includes(tenant) && (client === 'sdk' ? reading !== 'leases' : loads),
  );
  const traffic = mapValues(Object.fromEntries(groups), ({ ttl }) => ({
    ...{ client: 'sdk', reading: 'leases', via: null, loads: null },
    ...{ keySize: null, scans: null, reconnects: null },
    ...(ttl === 0 && { ttl: '10m' }),
  }));
  return groups.length > 0 && { text: "fill leases (the SDK's getOrSet)", overlay: { traffic } };
}

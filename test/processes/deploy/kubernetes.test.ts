/** Checks deploy/kubernetes against the published schemas and the settings of cachectl. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parseSize } from '../../../src/model/index.ts';
import { memoryFault } from '../../../src/cli/serve/machine-fit.ts';
import { metaSettings } from '../../../src/cli/serve/meta-settings.ts';
import { nodeSettings } from '../../../src/cli/serve/node-settings.ts';
import { proxySettings } from '../../../src/cli/serve/proxy-settings.ts';
import { environmentName, type Settings } from '../../../src/cli/input/settings.ts';
import { testFiles } from '../../../src/base/runtime/node/tls/test-support.ts';
import { startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import {
  kubectlIsMissing,
  isCustom,
  rendered,
  schemaFault,
  type Resource,
} from '../../harness/kubernetes.ts';
import { WireClient } from '../../harness/wire-client.ts';

interface Probe {
  readonly httpGet?: { readonly path: string; readonly port: string };
}

interface Container {
  readonly name: string;
  readonly args: readonly string[];
  readonly env: ReadonlyArray<{ readonly name: string; readonly value?: string }>;
  readonly ports?: ReadonlyArray<{ readonly name: string }>;
  readonly livenessProbe?: Probe;
  readonly startupProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly resources: Readonly<Record<'limits' | 'requests', Readonly<Record<string, string>>>>;
  readonly volumeMounts: ReadonlyArray<{ readonly name: string; readonly subPath?: string }>;
}

interface PodSpec {
  readonly enableServiceLinks?: boolean;
  readonly containers: readonly [Container];
  readonly volumes: ReadonlyArray<{ readonly name: string }>;
}

interface Workload extends Resource {
  readonly spec: {
    readonly replicas: number;
    readonly serviceName?: string;
    readonly podManagementPolicy?: string;
    readonly selector: { readonly matchLabels: Readonly<Record<string, string>> };
    readonly template: {
      readonly metadata: { readonly labels: Readonly<Record<string, string>> };
      readonly spec: PodSpec;
    };
  };
}

const isWorkload = (resource: Resource): resource is Workload =>
  ['StatefulSet', 'Deployment'].includes(resource.kind);

const SETTINGS: Readonly<Record<string, Settings>> = {
  meta: metaSettings,
  node: nodeSettings,
  proxy: proxySettings,
};
/** Variables for the CLI commands that run in the pods. */
const OF_COMMANDS = ['CACHECTL_META', 'CACHECTL_ADMIN_TOKEN_FILE'];

const MIB = 1024 ** 2;
const overlays = readdirSync(join(import.meta.dirname, '../../../deploy/kubernetes/overlays'));

describe.skipIf(kubectlIsMissing())('the kubectl rendering of @all', () => {
  test('overlays/production has four nodes, and the admin token only on meta peers', () => {
    const workloads = rendered('overlays/production').filter(isWorkload);
    const [node, proxy] = ['cachectl-node', 'cachectl-proxy'].map(
      (name) => workloads.find(({ metadata }) => metadata.name === name)?.spec,
    );
    expect(node?.replicas).toBe(4);
    for (const text of [JSON.stringify(node), JSON.stringify(proxy)]) {
      expect(text).toMatch(/"items":\[\{"key":"join-token".*"cachectl-tokens"/);
      expect(text).not.toContain('admin-token');
    }
  });

  describe.each(['base', ...overlays.map((name) => `overlays/${name}`)])('%s', (path) => {
    const resources = rendered(path);
    const workloads = resources.filter(isWorkload);
    const named = (kind: string, name: string): Resource | undefined =>
      resources.find((one) => one.kind === kind && one.metadata.name === name);

    // kubernetes-api.test.ts has a real API server validate the built-in kinds.
    test('has custom resources that match their schemas', async () => {
      const faults = await Promise.all(resources.filter(isCustom).map(schemaFault));
      expect(faults.filter((fault) => fault !== undefined)).toEqual([]);
    });

    test('has consistent selectors, services, probes and volumes', () => {
      expect(workloads).toHaveLength(3);
      for (const { metadata, spec } of workloads) {
        const { selector, template, serviceName } = spec;
        expect(template.metadata.labels).toMatchObject(selector.matchLabels);
        const budget = named('PodDisruptionBudget', metadata.name);
        expect(budget?.spec).toMatchObject({ maxUnavailable: 1, selector });
        if (serviceName !== undefined) {
          const service = named('Service', serviceName);
          expect(service?.spec).toMatchObject({
            clusterIP: 'None',
            publishNotReadyAddresses: true,
            selector: selector.matchLabels,
          });
          expect(spec.podManagementPolicy).toBe('Parallel');
        }
        const { containers, volumes, enableServiceLinks } = template.spec;
        expect(enableServiceLinks).toBe(false);
        const [{ ports = [], volumeMounts, ...container }] = containers;
        for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe'] as const) {
          expect(ports.map(({ name }) => name)).toContain(container[probe]?.httpGet?.port);
        }
        for (const { name, subPath } of volumeMounts) {
          // Files mounted with subPath are never updated.
          expect(subPath).toBeUndefined();
          const isKnown = name === 'data' || volumes.some((volume) => volume.name === name);
          expect(isKnown, name).toBe(true);
        }
      }
    });

    test('uses valid settings, and fits its memory limit', () => {
      for (const { spec } of workloads) {
        const [{ name, env, resources: needs, livenessProbe }] = spec.template.spec.containers;
        const known = Object.keys(SETTINGS[name]).flatMap((setting) => {
          const variable = environmentName(setting);
          return [variable, `${variable}_FILE`];
        });
        const given = env.map((one) => one.name).filter((one) => one.startsWith('CACHECTL_'));
        expect([...known, ...OF_COMMANDS]).toEqual(expect.arrayContaining(given));
        for (const { name: variable, value } of env) {
          const setting = Object.keys(SETTINGS[name]).find(
            (one) => environmentName(one) === variable,
          );
          if (setting === undefined || value === undefined || value.includes('$(')) continue;
          expect(SETTINGS[name][setting].kind.parse(value), `${variable}=${value}`).toBeDefined();
        }
        // A CPU-throttled node loses its lease.
        expect(needs.limits['cpu']).toBeUndefined();
        expect(needs.limits['memory']).toBe(needs.requests['memory']);
        expect(livenessProbe?.httpGet?.path).toBe(name === 'meta' ? '/livez' : '/healthz');
        const memory = env.find((one) => one.name === 'CACHECTL_MEMORY')?.value;
        if (memory === undefined) continue;
        const [, amount, unit] = /^(\d+)(Mi|Gi)$/.exec(needs.limits['memory']) ?? [];
        const limitBytes = Number(amount) * (unit === 'Gi' ? 1024 * MIB : MIB);
        // `cachectl node leave` briefly runs alongside the node.
        expect(memoryFault(parseSize(memory) ?? 0, limitBytes - 100 * MIB)).toBeUndefined();
      }
    });
  });
});

describe('a pod that stops @all', () => {
  const NODES = 4;
  const ADMIN_TOKEN = 'the-admin-token';
  const nameOf = (node: number): string => `cachectl-node-${node}`;
  /** The mock API server's response. */
  let answer: { status: number; body: unknown };
  const asked: string[] = [];
  let cluster: ClusterProcesses;
  let account: string;
  let joinToken: string;
  let environment: Readonly<Record<string, string>>;
  let close: () => void;

  beforeAll(async () => {
    const files = await testFiles();
    account = files.directory;
    writeFileSync(join(account, 'token'), 'of-the-pod');
    writeFileSync(join(account, 'namespace'), 'shop');
    const identity = { cert: readFileSync(files.cert), key: readFileSync(files.key) };
    const server = createServer(identity, (request, response) => {
      asked.push(`${request.headers.authorization} ${request.url}`);
      response.writeHead(answer.status).end(JSON.stringify(answer.body));
    });
    await new Promise<void>((resolve) => {
      server.listen(0, '127.0.0.1', resolve);
    });
    close = () => server.close();
    cluster = await ClusterProcesses.start({
      nodes: NODES,
      replicas: 1,
      nameOf,
      metaPeers: 1,
      adminToken: ADMIN_TOKEN,
    });
    const { secret } = await cluster.ask('token.create', { name: 'pods', role: 'join' });
    joinToken = secret;
    const { port } = server.address() as AddressInfo;
    environment = {
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: `${port}`,
      CACHECTL_META: cluster.meta,
      CACHECTL_TIMEOUT: '60s',
    };
  });

  afterAll(async () => {
    close();
    await cluster[Symbol.asyncDispose]();
  });

  async function leave(node: number) {
    await using hook = startCachectl(['node', 'leave', '--account', account], {
      ...environment,
      CACHECTL_NAME: nameOf(node),
      // One of the leaving pods has only a join token.
      ...(node === 2 ? { CACHECTL_META_TOKEN: joinToken } : { CACHECTL_ADMIN_TOKEN: ADMIN_TOKEN }),
    });
    return await hook.ended();
  }

  const ofSet = (replicas: number) => ({ status: 200, body: { metadata: {}, spec: { replicas } } });

  async function nodes() {
    return (await cluster.ask('node.list', {})).nodes;
  }

  test('keeps its shards if it is restarting, or if the API query fails', async () => {
    answer = ofSet(NODES);
    const back = await leave(3);
    expect(back).toMatchObject({
      exit: 0,
      stderr: 'cachectl-node-3 is restarting and keeps its shards.\n',
    });
    expect(asked.at(-1)).toBe(
      'Bearer of-the-pod /apis/apps/v1/namespaces/shop/statefulsets/cachectl-node',
    );
    answer = { status: 403, body: {} };
    const refused = await leave(3);
    expect(refused.exit).toBe(1);
    expect(refused.stderr).toMatch(/Kubernetes returned 403 .*permission to get the StatefulSet/s);
    answer = { status: 200, body: 'what' };
    expect((await leave(3)).stderr).toContain('is not a StatefulSet');
    expect((await nodes()).map(({ state }) => state)).toEqual(['up', 'up', 'up', 'up']);
  });

  test('hands over its shards first on a scale-down, and its node is removed', async () => {
    const keys = Array.from({ length: 200 }, (_, index) => `key:${index}`);
    const proxy = await cluster.startProxy();
    await using client = await WireClient.to(proxy.port);
    await client.exchange(keys.map((key) => ['SET', key, key]));
    answer = ofSet(2);
    const left = [await leave(2), await leave(3)];
    expect(left.map(({ exit }) => exit)).toEqual([0, 0]);
    const held = (await nodes()).filter(({ memoryBytes }) => memoryBytes > 0);
    const shards = held.map(({ primaries, replicas }) => primaries + replicas);
    expect(shards.map((count) => count > 0)).toEqual([true, true, false, false]);
    await Promise.all([2, 3].map(async (node) => cluster.stop(cluster.node(nameOf(node)))));
    await expect
      .poll(async () =>
        (await nodes()).map(({ name }) => name).filter((name) => name.startsWith('cachectl')),
      )
      .toEqual([nameOf(0), nameOf(1)]);
    const read = await client.exchange(keys.map((key) => ['GET', key]));
    expect(read.map((reply) => String(reply).split('\r\n')[1])).toEqual(keys);
  });
});

/** deploy/kubernetes, checked by a real API server and scheduler. The tests run in order. */
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { firstToGo } from '../../src/cli/admin/stateful-set.ts';
import { until } from '../harness/until.ts';
import { KubernetesApi, kubernetesIsMissing } from '../harness/kubernetes-api.ts';
import { isCustom, rendered } from '../harness/kubernetes.ts';

const manifests = join(import.meta.dirname, '../../deploy/kubernetes');
const overlays = readdirSync(join(manifests, 'overlays')).map((name) => `overlays/${name}`);

describe.skipIf(kubernetesIsMissing())('a real Kubernetes', { timeout: 180_000 }, () => {
  let api: KubernetesApi;

  beforeAll(async () => {
    api = new KubernetesApi();
    await api.start();
    const labels = ['enforce', 'warn'].map(
      (mode) => `pod-security.kubernetes.io/${mode}=restricted`,
    );
    await api.kubectl(`label namespace default ${labels.join(' ')}`);
  }, 240_000);

  afterAll(async () => {
    vi.unstubAllEnvs();
    await api[Symbol.asyncDispose]();
  });

  test.each(['base', ...overlays])('accepts %s under Pod Security "restricted"', async (path) => {
    const builtIn = rendered(path).filter((resource) => !isCustom(resource));
    const output = await api.kubectl('create --dry-run=server --validate=strict -f -', builtIn);
    expect(output).toContain('statefulset.apps/cachectl-node created');
  });

  test('gives proxies no admin token with the component join-token', async () => {
    cpSync(manifests, join(api.directory, 'deploy'), { recursive: true });
    const overlay = 'resources: [deploy/base]\ncomponents: [deploy/components/join-token]\n';
    writeFileSync(join(api.directory, 'kustomization.yaml'), overlay);
    await api.kubectl('apply -k .');
    const pod = await api.kubectl('get deployment cachectl-proxy -o jsonpath={.spec.template}');
    expect(pod).toMatch(/"items":\[\{"key":"join-token".*"secretName":"cachectl-tokens"/);
    expect(pod).not.toContain('admin-token');
  });

  test('places five nodes on three workers next to a tainted control plane', async () => {
    const taints = [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }];
    const machines = ['control', 'w1', 'w2', 'w3'].map((name) => ({
      ...{ apiVersion: 'v1', kind: 'Node', spec: name === 'control' ? { taints } : {} },
      metadata: { name, labels: { 'kubernetes.io/hostname': name } },
      status: { capacity: { cpu: '32', memory: '128Gi', pods: '110' } },
    }));
    await api.kubectl('create -f -', machines);
    await api.kubectl('taint node --all node.kubernetes.io/not-ready-');
    await api.kubectl('scale statefulset cachectl-node --replicas 5');
    const query = 'get pods -l app.kubernetes.io/name=cachectl-node -o jsonpath={..spec.nodeName}';
    const placed = await until('all pods are placed', async () => {
      const names: string[] = (await api.kubectl(query)).match(/\w+/g) ?? [];
      return names.length === 5 && names;
    });
    expect(new Set(placed)).toEqual(new Set(['w1', 'w2', 'w3']));
  });

  test("lets a node's service account read the size of its StatefulSet, and of no other", async () => {
    const token = await api.kubectl('create token cachectl-node');
    writeFileSync(join(api.directory, 'token'), token.trim());
    writeFileSync(join(api.directory, 'namespace'), 'default');
    cpSync(api.caFile, join(api.directory, 'ca.crt'));
    vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
    vi.stubEnv('KUBERNETES_SERVICE_PORT', `${api.port}`);
    expect(await firstToGo('cachectl-node', api.directory)).toBe(5);
    await expect(firstToGo('cachectl-meta', api.directory)).rejects.toThrow('403');
  });
});

/**
 * Stands in for the machines of a Kubernetes cluster: a bridge that joins pods, and their DNS. The API
 * server is a real one. Everything runs in namespaces that end with this process.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { KubernetesApi } from '../../test/harness/kubernetes-api.ts';
import type { Resource } from '../../test/harness/kubernetes.ts';
import { ClusterDns } from './dns.ts';

export const NAMESPACE = 'default';
const DOMAIN = `${NAMESPACE}.svc.cluster.local`;
/** The address of the DNS and the API server. */
const HOST = '10.99.0.1';
const RESOLV = `search ${DOMAIN} svc.cluster.local cluster.local\nnameserver ${HOST}\noptions ndots:5\n`;
/** A tmpfs is mounted here, which hides the real machine's files. */
const SCRATCH = '/run';

export function run(command: string, ...args: readonly string[]): void {
  const { status, stderr } = spawnSync(command, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${[command, ...args].join(' ')}: ${stderr}`);
}

/** A pod's entry in the DNS. */
export interface Reachable {
  readonly name: string;
  /** Its headless Service. */
  readonly service: string;
  readonly address: string;
}

export class Machine {
  readonly directory = `${SCRATCH}/cachectl`;
  /** The service account files that each pod mounts. */
  readonly account = `${this.directory}/account`;
  readonly api = new KubernetesApi();
  readonly pods = new Map<string, Reachable>();
  #addresses = 1;
  #links = 0;

  async start(resources: readonly Resource[]): Promise<void> {
    run('mount', '-t', 'tmpfs', 'none', SCRATCH);
    for (const folder of [`${SCRATCH}/netns`, this.account]) mkdirSync(folder, { recursive: true });
    const resolv = `${this.directory}/resolv.conf`;
    writeFileSync(resolv, RESOLV);
    run('mount', '--bind', resolv, '/etc/resolv.conf');
    run('ip', 'link', 'set', 'lo', 'up');
    run('ip', 'link', 'add', 'pods', 'type', 'bridge');
    run('ip', 'address', 'add', `${HOST}/16`, 'dev', 'pods');
    run('ip', 'link', 'set', 'pods', 'up');
    await new ClusterDns((name) => this.#find(name)).listen(HOST);
    await this.#startApi(resources);
  }

  get environment(): Readonly<Record<string, string>> {
    return { KUBERNETES_SERVICE_HOST: HOST, KUBERNETES_SERVICE_PORT: String(this.api.port) };
  }

  get resolv(): string {
    return RESOLV;
  }

  /** Resolves the name of a pod or of its Service, including pods that are not ready. */
  #find(name: string): readonly string[] {
    const found = [...this.pods.values()].filter((pod) =>
      [`${pod.name}.${pod.service}.${DOMAIN}`, `${pod.service}.${DOMAIN}`].includes(name),
    );
    return found.map(({ address }) => address);
  }

  async #startApi(resources: readonly Resource[]): Promise<void> {
    const { api } = this;
    await api.start(HOST);
    await api.kubectl('create -f -', resources);
    const token = await api.kubectl('create token cachectl-node');
    writeFileSync(`${this.account}/ca.crt`, readFileSync(api.caFile));
    writeFileSync(`${this.account}/token`, token.trim());
    writeFileSync(`${this.account}/namespace`, NAMESPACE);
  }

  /** Creates a network namespace with an address that no pod has had before. */
  join(namespace: string): string {
    const number = ++this.#addresses;
    const address = `10.99.${number >> 8}.${number & 255}`;
    const link = `pod${++this.#links}`;
    run('ip', 'netns', 'add', namespace);
    run('ip', 'link', 'add', link, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace);
    run('ip', 'link', 'set', link, 'master', 'pods', 'up');
    for (const args of [
      ['address', 'add', `${address}/16`, 'dev', 'eth0'],
      ['link', 'set', 'lo', 'up'],
      ['link', 'set', 'eth0', 'up'],
    ]) {
      run('ip', '-n', namespace, ...args);
    }
    return address;
  }
}

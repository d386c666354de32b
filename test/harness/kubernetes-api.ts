/**
 * A real Kubernetes control plane on loopback: etcd, API server, scheduler and controller manager.
 * There is no kubelet, so pods are admitted and placed but never run.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { testFiles } from '../../src/base/runtime/node/tls/test-support.ts';
import { until } from './until.ts';
import { freePort } from './redis-server.ts';

const PROGRAMS = ['etcd', 'kubectl', 'kube-apiserver', 'kube-scheduler', 'kube-controller-manager'];
const START_MS = 180_000;

/** Returns true, and prints a notice, if a program is missing. */
export function kubernetesIsMissing(): boolean {
  const missing = PROGRAMS.filter((name) => spawnSync('which', [name]).status !== 0);
  if (missing.length === 0) return false;
  const hint = 'conda-forge: kubernetes-server';
  process.stderr.write(`${missing.join(', ')} not installed (${hint}): skipping their tests\n`);
  return true;
}

export class KubernetesApi implements AsyncDisposable {
  readonly directory = mkdtempSync(join(tmpdir(), 'cachectl-kubernetes-'));
  port = 0;
  caFile = '';
  readonly #children: ChildProcess[] = [];

  /** @param host where the API server listens */
  async start(host = '127.0.0.1'): Promise<void> {
    const at = async () => `http://127.0.0.1:${await freePort()}`;
    const [client, peer] = [await at(), await at()];
    this.#start('etcd', {
      ...{ 'data-dir': 'etcd', 'listen-client-urls': client, 'advertise-client-urls': client },
      ...{ 'listen-peer-urls': peer, 'initial-advertise-peer-urls': peer },
      'initial-cluster': `default=${peer}`,
    });
    const { cert, key, ca } = await testFiles({ hosts: [host] });
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    this.#write('account.key', privateKey.export({ type: 'pkcs1', format: 'pem' }));
    this.#write('tokens.csv', `${token},admin,1,system:masters\n`);
    this.port = await freePort();
    this.caFile = ca;
    this.#start('kube-apiserver', {
      ...{ 'etcd-servers': client, 'bind-address': host, 'advertise-address': host },
      ...{ 'secure-port': this.port, 'tls-cert-file': cert, 'tls-private-key-file': key },
      ...{ 'token-auth-file': 'tokens.csv', 'authorization-mode': 'RBAC' },
      ...{ 'endpoint-reconciler-type': 'none', 'service-cluster-ip-range': '10.96.0.0/24' },
      'service-account-issuer': 'https://127.0.0.1',
      'service-account-key-file': 'account.key',
      'service-account-signing-key-file': 'account.key',
    });
    const cluster = { server: `https://${host}:${this.port}`, 'certificate-authority': ca };
    const config = {
      ...{ apiVersion: 'v1', kind: 'Config', 'current-context': 'test' },
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    };
    this.#write('config', JSON.stringify(config));
    await until('the API server is ready', async () => this.kubectl('get --raw /readyz'), {
      timeoutMs: START_MS,
    });
    const own = { kubeconfig: 'config', 'secure-port': 0, 'leader-elect': 'false' };
    this.#start('kube-controller-manager', { ...own, controllers: 'statefulset,serviceaccount' });
    this.#start('kube-scheduler', own);
    await until('the default namespace exists', async () => this.kubectl('get namespace default'));
  }

  /**
   * @param line arguments separated by spaces
   * @param resources are passed on standard input
   * @throws {Error} also for warnings
   */
  async kubectl(line: string, resources: readonly object[] = []): Promise<string> {
    const args = ['--kubeconfig=config', '--cache-dir=cache', '--warnings-as-errors'];
    const child = spawn('kubectl', [...args, ...line.split(' ')], { cwd: this.directory });
    child.stdin.on('error', () => {});
    child.stdin.end(resources.map((resource) => JSON.stringify(resource)).join('\n'));
    const closed = once(child, 'close');
    const [out, words] = await Promise.all([text(child.stdout), text(child.stderr), closed]);
    if (child.exitCode !== 0) throw new Error(`kubectl ${line}: ${words}`);
    return out;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#children.filter((child) => child.kill('SIGKILL'));
    await Promise.all(running.map(async (child) => once(child, 'exit')));
    rmSync(this.directory, { recursive: true, force: true });
  }

  #start(program: string, flags: Readonly<Record<string, string | number>>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    this.#children.push(spawn(program, args, { cwd: this.directory, stdio: 'ignore' }));
  }

  #write(name: string, content: string): void {
    writeFileSync(join(this.directory, name), content);
  }
}

/**
 * One pod: a network namespace, and a chroot with the files that the manifest mounts. The command,
 * environment, user, probes and hook come from the manifest.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cachectlBin } from '../../test/harness/cachectl.ts';
import { type Machine, NAMESPACE, run } from './machine.ts';

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

export interface PodSpec {
  readonly terminationGracePeriodSeconds?: number;
  readonly securityContext: { readonly runAsUser: number; readonly runAsGroup: number };
  readonly containers: readonly [
    {
      readonly args: readonly string[];
      readonly env: readonly Variable[];
      readonly ports?: ReadonlyArray<{ readonly name: string; readonly containerPort: number }>;
      readonly startupProbe?: Probe;
      readonly livenessProbe?: Probe;
      readonly readinessProbe?: Probe;
      readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: string[] } } };
    },
  ];
}

export type ProbeKind = 'startupProbe' | 'livenessProbe' | 'readinessProbe';

const CHECKOUT = join(import.meta.dirname, '../..');
const OF_SYSTEM = ['bin', 'sbin', 'lib', 'lib64', 'usr', 'proc', 'dev'];
const OUTPUT_LENGTH_MAX = 4000;
const ACCOUNT = 'var/run/secrets/kubernetes.io/serviceaccount';

let namespaces = 0;

/** The exit code, stdout and stderr of a command. */
export interface Ran {
  readonly exit: number | null;
  readonly out: string;
  readonly stderr: string;
}

export const outputOf = ({ out, stderr }: Ran): string => `${out}${stderr}`.trim();

export class Pod {
  readonly name: string;
  readonly address: string;
  /** The end of the container's output. */
  stderr = '';
  readonly #machine: Machine;
  readonly #spec: PodSpec;
  readonly #root: string;
  readonly #namespace = `pod-${++namespaces}`;
  readonly #environment: Readonly<Record<string, string>>;
  #child: ChildProcess | undefined;
  /** Once set, the container is not restarted, whatever ends it. */
  isStopping = false;

  /** @param volume outlives the pod */
  constructor(machine: Machine, name: string, spec: PodSpec, volume: string) {
    this.name = name;
    this.#machine = machine;
    this.#spec = spec;
    this.address = machine.join(this.#namespace);
    this.#root = join(machine.directory, this.#namespace);
    this.#environment = this.#variables();
    this.#furnish(volume);
  }

  #variables(): Readonly<Record<string, string>> {
    const fields: Readonly<Record<string, string>> = {
      'metadata.name': this.name,
      'metadata.namespace': NAMESPACE,
      'spec.nodeName': `machine-of-${this.name}`,
      'status.podIP': this.address,
    };
    const environment: Record<string, string> = {
      PATH: '/opt:/usr/bin:/bin',
      ...this.#machine.environment,
    };
    for (const { name, value, valueFrom } of this.#spec.containers[0].env) {
      const given = value ?? fields[valueFrom?.fieldRef.fieldPath ?? ''] ?? '';
      environment[name] = given.replaceAll(
        /\$\((\w+)\)/g,
        (_, other: string) => environment[other],
      );
    }
    return environment;
  }

  #furnish(volume: string): void {
    const root = this.#root;
    mkdirSync(root);
    for (const name of OF_SYSTEM) {
      const path = `/${name}`;
      if (!existsSync(path)) continue;
      if (lstatSync(path).isSymbolicLink()) symlinkSync(readlinkSync(path), join(root, name));
      else this.#mount(path, path);
    }
    this.#mount(CHECKOUT, CHECKOUT);
    this.#mount(volume, '/data');
    this.#mount(this.#machine.account, ACCOUNT);
    const { runAsUser, runAsGroup } = this.#spec.securityContext;
    mkdirSync(join(root, 'tmp'), { recursive: true });
    for (const own of [join(root, 'tmp'), volume]) chownSync(own, runAsUser, runAsGroup);
    this.#write('etc/resolv.conf', this.#machine.resolv);
    this.#write('etc/hosts', `127.0.0.1 localhost\n${this.address} ${this.name}\n`);
    this.#write('etc/nsswitch.conf', 'hosts: files dns\n');
    this.#write('etc/passwd', `node:x:${runAsUser}:${runAsGroup}::/tmp:/bin/sh\n`);
    for (const token of ['admin-token', 'metrics-token']) {
      this.#write(`etc/cachectl/tokens/${token}`, `the ${token} of all pods`.replaceAll(' ', '-'));
    }
    this.#write('opt/cachectl', `#!/bin/sh\nexec ${process.execPath} ${cachectlBin} "$@"\n`);
    chmodSync(join(root, 'opt/cachectl'), 0o755);
  }

  #mount(from: string, to: string): void {
    const place = join(this.#root, to);
    mkdirSync(place, { recursive: true });
    run('mount', '--rbind', from, place);
  }

  #write(path: string, text: string): void {
    const place = join(this.#root, path);
    mkdirSync(dirname(place), { recursive: true });
    writeFileSync(place, text);
  }

  /** Runs as the container's user, in its network namespace and chroot. */
  #spawn(command: readonly string[]): ChildProcess {
    const { runAsUser, runAsGroup } = this.#spec.securityContext;
    const within = ['ip', 'netns', 'exec', this.#namespace];
    const as = ['chroot', `--userspec=${runAsUser}:${runAsGroup}`, '--groups=', this.#root];
    const [program, ...args] = [...within, ...as, ...command];
    const child = spawn(program, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...this.#environment, PATH: `${this.#environment['PATH']}:/usr/sbin:/sbin` },
    });
    return child;
  }

  start(): void {
    const child = this.#spawn(['cachectl', ...this.#spec.containers[0].args]);
    const keep = (chunk: Buffer): void => {
      this.stderr = (this.stderr + String(chunk)).slice(-OUTPUT_LENGTH_MAX);
    };
    child.stdout?.on('data', keep);
    child.stderr?.on('data', keep);
    this.#child = child;
  }

  get hasEnded(): boolean {
    const child = this.#child;
    return child !== undefined && (child.exitCode !== null || child.signalCode !== null);
  }

  /** `kubectl exec`. */
  async exec(...command: readonly string[]): Promise<Ran> {
    const child = this.#spawn(command);
    const ran = { exit: null as number | null, out: '', stderr: '' };
    child.stdout?.on('data', (chunk) => (ran.out += String(chunk)));
    child.stderr?.on('data', (chunk) => (ran.stderr += String(chunk)));
    await once(child, 'close');
    ran.exit = child.exitCode;
    return ran;
  }

  /** Runs a probe as the kubelet would. A probe that is not defined passes. */
  async passes(kind: ProbeKind): Promise<boolean> {
    const container = this.#spec.containers[0];
    const probe = container[kind];
    if (probe === undefined) return true;
    const { path, port: name } = probe.httpGet;
    const port = container.ports?.find((one) => one.name === name)?.containerPort;
    const signal = AbortSignal.timeout((probe.timeoutSeconds ?? 1) * 1000);
    try {
      return (await fetch(`http://${this.address}:${port}${path}`, { signal })).ok;
    } catch {
      return false;
    }
  }

  /**
   * Probes at the manifest's interval, and returns once the kubelet would restart the container.
   */
  async untilFoundDead(): Promise<void> {
    const { periodSeconds = 10, failureThreshold = 3 } =
      this.#spec.containers[0].livenessProbe ?? {};
    while (!this.hasEnded && !(await this.passes('startupProbe'))) await sleep(500);
    for (let failures = 0; failures < failureThreshold && !this.hasEnded;) {
      failures = (await this.passes('livenessProbe')) ? 0 : failures + 1;
      await sleep(periodSeconds * 1000);
    }
  }

  /** Runs the preStop hook and sends SIGTERM, with SIGKILL after the grace period. */
  async stop(): Promise<string> {
    this.isStopping = true;
    const { terminationGracePeriodSeconds = 30, containers } = this.#spec;
    const hook = containers[0].lifecycle?.preStop.exec.command;
    const graceIsOver = setTimeout(() => void this.kill(), terminationGracePeriodSeconds * 1000);
    const said = hook === undefined ? '' : outputOf(await this.exec(...hook));
    const child = this.#child;
    if (child !== undefined && !this.hasEnded) {
      child.kill('SIGTERM');
      await once(child, 'exit');
    }
    clearTimeout(graceIsOver);
    this.#leaveNetwork();
    return said;
  }

  /** Simulates the loss of its machine: nothing answers at its address. */
  async vanish(): Promise<void> {
    this.isStopping = true;
    this.#leaveNetwork();
    await this.kill();
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || this.hasEnded) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  #leaveNetwork(): void {
    run('ip', '-n', this.#namespace, 'link', 'delete', 'eth0');
    run('ip', 'netns', 'delete', this.#namespace);
  }
}

/** A StatefulSet: pods that are recreated under the same name, each time with a new address. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Machine } from './machine.ts';
import { Pod, type PodSpec, type ProbeKind } from './pod.ts';

export interface StatefulSetManifest {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly template: { readonly spec: PodSpec };
  };
}

const READY_MS = 240_000;
const POLL_MS = 200;

export class StatefulSet {
  readonly name: string;
  readonly pods: Pod[] = [];
  /** The containers that a kubelet would have restarted, with their last output. */
  readonly restarts: string[] = [];
  readonly #machine: Machine;
  readonly #manifest: StatefulSetManifest;

  constructor(machine: Machine, manifest: StatefulSetManifest) {
    this.#machine = machine;
    this.#manifest = manifest;
    this.name = manifest.metadata.name;
  }

  /** New pods start in parallel, and removed pods stop in parallel. */
  async scale(replicas = this.#manifest.spec.replicas): Promise<readonly string[]> {
    await this.#machine.api.kubectl(`scale statefulset ${this.name} --replicas ${replicas}`);
    while (this.pods.length < replicas) this.#start(this.pods.length);
    const said = await Promise.all(this.pods.slice(replicas).map(async (pod) => this.#stop(pod)));
    this.pods.length = replicas;
    return said;
  }

  #start(ordinal: number): void {
    const name = `${this.name}-${ordinal}`;
    const volume = join(this.#machine.directory, `volume-of-${name}`);
    mkdirSync(volume, { recursive: true });
    const { serviceName: service, template } = this.#manifest.spec;
    const pod = new Pod(this.#machine, name, template.spec, volume);
    this.#machine.pods.set(name, { name, service, address: pod.address });
    this.pods[ordinal] = pod;
    pod.start();
    void this.#watch(pod);
  }

  /** Acts as the kubelet: restarts a container that has exited, or fails its liveness probe. */
  async #watch(pod: Pod): Promise<void> {
    for (;;) {
      await pod.untilFoundDead();
      const isWanted = this.#machine.pods.get(pod.name)?.address === pod.address;
      if (!isWanted || pod.isStopping) return;
      this.restarts.push(`${pod.name}: ${pod.stderr}`);
      await pod.kill();
      pod.start();
    }
  }

  async #stop(pod: Pod): Promise<string> {
    // Its name resolves until it has exited.
    const message = await pod.stop();
    this.#machine.pods.delete(pod.name);
    return message;
  }

  /** Like `kubectl rollout restart`: in reverse order, waiting for readiness after each pod. */
  async restart(): Promise<void> {
    for (const [ordinal, pod] of [...this.pods.entries()].toReversed()) {
      await this.#stop(pod);
      this.#start(ordinal);
      await this.until('readinessProbe');
    }
  }

  /** Loses the machines of these pods at once. */
  async lose(...ordinals: readonly number[]): Promise<void> {
    const lost = ordinals.map((ordinal) => this.pods[ordinal]);
    for (const { name } of lost) this.#machine.pods.delete(name);
    await Promise.all(lost.map(async (pod) => pod.vanish()));
  }

  comeBack(...ordinals: readonly number[]): void {
    for (const ordinal of ordinals) this.#start(ordinal);
  }

  /** Waits until all pods pass the probe. */
  async until(kind: ProbeKind): Promise<void> {
    const endMs = performance.now() + READY_MS;
    for (;;) {
      const passed = await Promise.all(this.pods.map(async (pod) => pod.passes(kind)));
      if (!passed.includes(false)) return;
      if (performance.now() > endMs) {
        const pod = this.pods[passed.indexOf(false)];
        throw new Error(`${pod.name} does not pass its ${kind}:\n${pod.stderr}`);
      }
      await sleep(POLL_MS);
    }
  }
}

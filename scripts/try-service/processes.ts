/** Processes of `examples/service`, behind a round-robin load balancer. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const example = join(import.meta.dirname, '..', '..', 'examples', 'service', 'server.js');
const hooks = join(import.meta.dirname, 'replace-modules.js');

interface Process {
  readonly child: ChildProcess;
  readonly url: string;
}

export class ServiceProcesses implements AsyncDisposable {
  readonly #env: NodeJS.ProcessEnv;
  readonly #all: Process[] = [];
  #next = 0;

  /** @param env the example's configuration */
  constructor(env: NodeJS.ProcessEnv) {
    this.#env = { ...process.env, PORT: '0', ...env };
  }

  async start(): Promise<void> {
    const args = ['--no-warnings', '--import', hooks, example];
    const child = spawn(process.execPath, args, {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const printed: unknown[] = await once(createInterface(child.stdout), 'line');
    this.#all.push({ child, url: new URL(String(printed[0])).origin });
  }

  async fetch(path: string, init?: RequestInit): Promise<Response> {
    const one = this.#all[this.#next++ % this.#all.length];
    return fetch(`${one.url}${path}`, init);
  }

  /** Starts a new process, takes the oldest out of rotation, and stops it gracefully. */
  async replaceOldest(): Promise<void> {
    await this.start();
    const oldest = this.#all.shift();
    if (oldest === undefined) return;
    oldest.child.kill('SIGTERM');
    await once(oldest.child, 'exit');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = this.#all.map(({ child }) => once(child, 'exit'));
    for (const { child } of this.#all) child.kill('SIGKILL');
    await Promise.all(ended);
  }
}

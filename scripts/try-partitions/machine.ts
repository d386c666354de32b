/** A host and the servers that it runs. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { onHost, type Network } from './network.ts';

export interface ServerCommand {
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

export class Machine {
  readonly host: string;
  /** Servers that exited without being killed. */
  readonly crashes: string[] = [];
  readonly #network: Network;
  readonly #directory: string;
  readonly #commands: ReadonlyMap<string, ServerCommand>;
  readonly #running = new Map<string, ChildProcess>();

  /** @param commands by role; each server logs to `ROLE.log` in the directory */
  constructor(
    network: Network,
    host: string,
    directory: string,
    commands: ReadonlyMap<string, ServerCommand>,
  ) {
    this.host = host;
    this.#network = network;
    this.#directory = directory;
    this.#commands = commands;
  }

  /** Starts the servers that are not running. */
  start(): void {
    for (const [role, command] of this.#commands) {
      if (!this.#running.has(role)) this.#spawn(role, command);
    }
  }

  /** @param only default: all roles */
  async kill(only?: string): Promise<void> {
    const exits = this.#select(only).map(([role, child]) => {
      this.#running.delete(role);
      child.kill('SIGKILL');
      return once(child, 'exit');
    });
    await Promise.all(exits);
  }

  signal(signal: 'SIGCONT' | 'SIGSTOP', only?: string): void {
    for (const [, child] of this.#select(only)) child.kill(signal);
  }

  /** Packets are dropped first, so that no peer sees a connection close. */
  async powerOff(): Promise<void> {
    await this.#network.setUnplugged(this.host, true);
    await this.kill();
  }

  async powerOn(): Promise<void> {
    await this.#network.setUnplugged(this.host, false);
    this.start();
  }

  #select(only: string | undefined): Array<[string, ChildProcess]> {
    return [...this.#running].filter(([role]) => role === (only ?? role));
  }

  #spawn(role: string, { args, env }: ServerCommand): void {
    const log = openSync(join(this.#directory, `${role}.log`), 'a');
    const [file, ...rest] = onHost(this.host, args);
    const child = spawn(file, rest, { cwd: this.#directory, env, stdio: ['ignore', log, log] });
    closeSync(log);
    this.#running.set(role, child);
    child.on('exit', (code, signal) => {
      if (this.#running.get(role) !== child) return;
      this.#running.delete(role);
      this.crashes.push(`the ${role} on ${this.host} exited with ${code ?? signal}`);
    });
  }
}

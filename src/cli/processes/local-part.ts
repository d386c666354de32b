/**
 * One child process of a local cluster: it can be started, stopped, killed, frozen or partitioned.
 *
 * It exits when this process does, however that ends, because their IPC channel closes. A frozen
 * child cannot notice that, so a separate process resumes it.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { CachectlError } from '../../model/errors.ts';
import type { Timer } from '../../base/runtime/index.ts';
import { timers } from '../../base/runtime/node/clock.ts';
import { ISOLATED } from '../../base/runtime/node/impaired-network.ts';

export interface PartPlan {
  readonly name: string;
  readonly role: 'meta' | 'node' | 'proxy';
  readonly address: string;
  readonly http: string;
  /** Arguments of `cachectl`. */
  readonly args: readonly string[];
  /** Variables in addition to those of this process. */
  readonly environment?: Readonly<Record<string, string>>;
  /** The flag with which a user chooses its ports. Default: `--listen`. */
  readonly portFlag?: string;
  /** How long it may take to stop before it is killed. */
  readonly stopMs?: number;
  /** The path of `bin/cachectl.js`. Default: the program of this process. */
  readonly program?: string;
}

type PartState = 'starting' | 'running' | 'frozen' | 'cut off' | 'ended';

export interface PartListener {
  /** Receives its stderr output once it serves. */
  onMessage(part: LocalPart, output: string): void;
  /** It exited unexpectedly, after it had started to serve. */
  onEnded(part: LocalPart, how: string): void;
  /** It received `SHUTDOWN` or `cluster stop`, which applies to all processes of its node. */
  onShutdown?(isSaveWanted: boolean): void;
}

export const SHUTDOWN_MESSAGES = { save: 'shutdown', noSave: 'shutdown nosave' } as const;
/** Set for the processes of a standalone node that saves its data, as when a proxy passes `SHUTDOWN` on. */
export const SAVES_VARIABLE = 'CACHECTL_PARTS_SAVE';
/** The number of proxies that share a standalone node's port. */
export const PROXIES_VARIABLE = 'CACHECTL_PARTS_PROXIES';

const STOP_MS = 10_000;
const OUTPUT_LENGTH_MAX = 4000;

/** `bin/cachectl.js` re-executes a node to set these, which it cannot do with an IPC channel. */
const LEAN = {
  flags: [
    '--single-threaded-gc',
    '--expose-internals',
    '--max-inlined-bytecode-size=900',
    '--max-inlined-bytecode-size-cumulative=4000',
    '--max-inlined-bytecode-size-absolute=9000',
  ],
  environment: { MALLOC_ARENA_MAX: '1' },
} as const;

export class LocalPart {
  readonly plan: PartPlan;
  readonly #listener: PartListener;
  #child: ChildProcess | undefined;
  #state: PartState = 'ended';
  #recovery: Timer | undefined;
  #isStopping = false;
  #hasEndedWell = false;

  constructor(plan: PartPlan, listener: PartListener) {
    this.plan = plan;
    this.#listener = listener;
  }

  get name(): string {
    return this.plan.name;
  }

  get state(): PartState {
    return this.#state;
  }

  /** 0 if it is not running. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Whether its last process ended with exit code 0. */
  get hasEndedWell(): boolean {
    return this.#hasEndedWell;
  }

  /** The command line that starts it. */
  get command(): string {
    return `cachectl ${this.plan.args.join(' ')}`;
  }

  /**
   * Resolves once it serves.
   *
   * @throws {CachectlError} `ERR_CACHECTL_FAILED`, with the child's error message
   */
  async start(): Promise<void> {
    const command = [...LEAN.flags, this.plan.program ?? process.argv[1], ...this.plan.args];
    const child = spawn(process.execPath, command, {
      // IPC lets it notice that this process is gone. It is detached, so Ctrl-C does not reach it.
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
      env: { ...LEAN.environment, ...process.env, ...this.plan.environment },
    });
    this.#child = child;
    this.#state = 'starting';
    let output = '';
    child.stderr?.on('data', (chunk) => {
      if (this.#state === 'starting') output = (output + String(chunk)).slice(-OUTPUT_LENGTH_MAX);
      else this.#listener.onMessage(this, String(chunk));
    });
    child.on('message', (message) => {
      const { save, noSave } = SHUTDOWN_MESSAGES;
      if (message === save || message === noSave) this.#listener.onShutdown?.(message === save);
    });
    child.on('error', (error) => (output += error.message));
    const ended = closeOf(child).then(() => this.#onClosed(child));
    if (!(await untilServes(child))) {
      const how = await ended;
      // Drop the child's hint, because the user chooses the port with a different flag here.
      const [line] = output.trim().split('\n');
      const reason = line.replace(/^Error: /, '') || `it exited with ${how}`;
      const { portFlag = '--listen' } = this.plan;
      const hint = line.includes('port is in use')
        ? { hint: `Stop the process that uses the port, or choose another ${portFlag}.` }
        : {};
      throw new CachectlError('ERR_CACHECTL_FAILED', `${this.name} did not start: ${reason}`, hint);
    }
    this.#state = 'running';
    if (output !== '') this.#listener.onMessage(this, output);
  }

  /** Sends SIGTERM, and SIGKILL after a timeout. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    const child = this.#child;
    if (child === undefined) return;
    const ended = closeOf(child);
    this.#recover(child);
    child.kill('SIGTERM');
    const killTimer = timers.after(this.plan.stopMs ?? STOP_MS, () => child.kill('SIGKILL'));
    await ended;
    killTimer.cancel();
  }

  /** Sends an IPC message, unless the process has exited. */
  send(message: object): void {
    if (this.#child?.connected === true) this.#child.send(message, () => {});
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** `kill -9`. */
  kill(): void {
    this.#child?.kill('SIGKILL');
  }

  /** Stops the process with SIGSTOP for a while, as if its machine were overloaded. */
  freeze(durationMs: number): void {
    const child = this.#child;
    if (child?.pid === undefined || this.#state !== 'running') return;
    // A separate process sends SIGCONT, because this one may be killed in the meantime.
    const script = 'kill -STOP "$0"; sleep "$1"; kill -CONT "$0"';
    const args = ['-c', script, String(child.pid), String(durationMs / 1000)];
    const thawing = spawn('sh', args, { detached: true, stdio: 'ignore' });
    // Without a shell, nothing is frozen.
    thawing.on('error', () => {});
    thawing.unref();
    this.#beginFault('frozen', child, durationMs);
  }

  /** Partitions it from the other members for a while; clients still reach it. */
  cutOff(durationMs: number): void {
    const child = this.#child;
    if (child === undefined || this.#state !== 'running') return;
    this.send({ linkRules: ISOLATED });
    this.#beginFault('cut off', child, durationMs);
  }

  #beginFault(state: 'frozen' | 'cut off', child: ChildProcess, durationMs: number): void {
    this.#state = state;
    this.#recovery = timers.after(durationMs, () => this.#recover(child));
  }

  #recover(child: ChildProcess): void {
    this.#recovery?.cancel();
    if (this.#state === 'frozen') child.kill('SIGCONT');
    if (this.#state === 'cut off') this.send({ linkRules: [] });
    if (this.#state === 'frozen' || this.#state === 'cut off') this.#state = 'running';
  }

  #onClosed(child: ChildProcess): string {
    this.#recovery?.cancel();
    const how = child.signalCode ?? `exit code ${child.exitCode}`;
    this.#hasEndedWell = child.exitCode === 0;
    const hadServed = this.#state !== 'starting';
    this.#state = 'ended';
    this.#child = undefined;
    if (hadServed && !this.#isStopping) this.#listener.onEnded(this, how);
    return how;
  }
}

/** Also resolves if the process could not be spawned. */
function closeOf(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => child.once('close', () => resolve()));
}

async function untilServes({ stdout }: ChildProcess): Promise<boolean> {
  if (stdout === null) return false;
  for await (const line of createInterface(stdout)) {
    if (!line.includes(' serves ')) continue;
    stdout.resume();
    return true;
  }
  return false;
}

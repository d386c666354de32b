/**
 * One run of a user's program, from its start until it exits. As in Node.js, it exits by
 * `process.exit`, by a signal without a listener, or when nothing keeps it alive.
 */
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { parseEnv } from 'node:util';
import { fieldOf } from '../sandbox/context.ts';
import { Problem, textOfError, type CallSite } from '../sandbox/problem.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import type { Compiler } from './compiler.ts';
import { Modules } from './modules.ts';

export interface Entry {
  /** Absolute, and without symbolic links. */
  readonly path: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly compiler: Compiler;
}

/** Unwinds the code that has called `process.exit`. Its instance has ended, so it is not reported. */
const EXITED = new Error('the process has exited');

export class Program {
  readonly sandbox: Sandbox;
  status: 'new' | 'running' | 'settled' = 'new';
  readonly #entry: Entry;
  readonly #onExit: (how: string) => void;
  #isLoaded = false;
  #isExiting = false;

  /** @param onExit called for an orderly exit, before its process ends */
  constructor(sandbox: Sandbox, entry: Entry, onExit: (how: string) => void) {
    this.sandbox = sandbox;
    this.#entry = entry;
    this.#onExit = onExit;
  }

  /** Must be called in a callback of its process, as must `stop`. */
  start(): void {
    const { sandbox } = this;
    const { path, compiler } = this.#entry;
    const modules = new Modules(sandbox, compiler, path);
    this.status = 'running';
    for (const [name, value] of Object.entries(this.#processFields(modules))) {
      const descriptor = { value, writable: true, enumerable: true, configurable: true };
      Object.defineProperty(sandbox.ownProcess, name, descriptor);
    }
    const loaded = (): void => void (this.#isLoaded = true);
    const failed = (error: unknown): void => {
      loaded();
      if (sandbox.ownProcess.listenerCount('uncaughtException') === 0)
        sandbox.threw('failed to start', error);
      else sandbox.uncaught('uncaughtException', error);
    };
    try {
      Promise.resolve(modules.start()).then(loaded, failed);
    } catch (error) {
      failed(error);
    }
  }

  stop(): void {
    this.#signal('SIGTERM');
  }

  /** What keeps it from exiting. */
  get keptAliveBy(): { readonly description: string; readonly site?: CallSite } | undefined {
    for (const hold of this.sandbox.holds) if (hold.isReferenced) return hold;
    return this.sandbox.timers.keepingAlive;
  }

  /** To be called after each of its turns. */
  exitIfIdle(): void {
    if (this.status !== 'running' || this.keptAliveBy !== undefined) return;
    // The SDK's timers are not the sandbox's, so it may be about to reconnect.
    if (this.sandbox.sdkTimers > 0) return;
    this.sandbox.run(() => {
      if (this.#isLoaded) this.#exit(undefined, 'it had nothing left to do');
      else
        this.sandbox.fail(
          'exit',
          `${this.sandbox.name} exited: nothing can settle its top-level await`,
        );
    });
  }

  #processFields(modules: Modules): Record<string, unknown> {
    const { path } = this.#entry;
    const values = { ...this.#entry.env };
    const env = new Proxy(values, {
      set: (own, name, value) => Reflect.set(own, name, String(value)),
    });
    return {
      ...{ env, argv: [process.execPath, path], execArgv: [], exitCode: undefined },
      ...{ title: 'node', send: undefined, connected: undefined },
      exit: (code?: unknown): never => {
        this.#exit(code, 'it called process.exit');
        throw EXITED;
      },
      kill: (pid: unknown, signal: unknown = 'SIGTERM'): boolean => {
        if (pid !== process.pid)
          throw this.sandbox.escape('a signal to another process', 'Remove it');
        const name = Object.entries(constants.signals).find((own) =>
          own.includes(Number(signal)),
        )?.[0];
        if (signal !== 0) setImmediate(() => this.#signal(name ?? String(signal)));
        return true;
      },
      chdir: (folder: unknown): void => {
        if (folder !== process.cwd())
          throw this.sandbox.escape(
            `process.chdir(${String(folder)})`,
            'Start the test in that folder',
          );
      },
      loadEnvFile: (file: string = '.env'): void => {
        for (const [name, value] of Object.entries(parseEnv(readFileSync(file, 'utf8'))))
          env[name] ??= value;
      },
      getBuiltinModule: (name: string) => modules.builtin(name),
      dlopen: (_: unknown, file: string) => modules.refuseNative(file),
    };
  }

  #signal(name: string): void {
    if (this.status !== 'running' || this.sandbox.ownProcess.emit(name, name)) return;
    this.#end(`it was ended by ${name}`);
  }

  #exit(given: unknown, how: string): void {
    const { sandbox } = this;
    const own = sandbox.ownProcess;
    if (!sandbox.isAlive) return;
    const codeNow = (): number => Number(fieldOf(own, 'exitCode') ?? 0);
    if (given !== undefined) Object.assign(own, { exitCode: given });
    if (!this.#isExiting) {
      this.#isExiting = true;
      own.emit('exit', codeNow());
    }
    if (codeNow() === 0) {
      this.#end(how);
      return;
    }
    const { handledError: error } = sandbox;
    const cause = error === undefined ? '' : ` after ${textOfError(error)}`;
    const problem = new Problem(
      'exit',
      sandbox.name,
      `${sandbox.name} exited with code ${codeNow()}${cause}`,
    );
    if (error instanceof Error) problem.site = error;
    sandbox.report(problem);
    this.status = 'settled';
    sandbox.process.kill();
  }

  #end(how: string): void {
    this.status = 'settled';
    this.#onExit(how);
    this.sandbox.process.kill();
  }
}

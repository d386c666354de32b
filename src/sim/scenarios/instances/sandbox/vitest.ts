/**
 * Vitest serves `import()` with messages to its main process, which no hook of Node.js shows. This
 * reads the state that `vi.dynamicImportSettled` uses, so that virtual time waits for such imports.
 */
import { fieldOf } from './context.ts';
import type { RunningTest } from './realms.ts';

const workerState = (): unknown => fieldOf(globalThis, '__vitest_worker__');

/** The running test, under Vitest. */
export function vitestTest(): RunningTest | undefined {
  const file = fieldOf(workerState(), 'filepath');
  const name = fieldOf(fieldOf(workerState(), 'current'), 'name');
  if (typeof file !== 'string') return undefined;
  const isTest = fieldOf(fieldOf(workerState(), 'current'), 'type') === 'test';
  return {
    runner: ['vitest', 'run'],
    file,
    name: isTest && typeof name === 'string' ? name : undefined,
  };
}

export class VitestImports {
  readonly #resolving = fieldOf(workerState(), 'resolvingModules');
  readonly #modules = fieldOf(fieldOf(workerState(), 'evaluatedModules'), 'idToModuleMap');
  /** Modules that were being evaluated before the run, such as a test file with top-level await. */
  readonly #earlier = new Set(this.#evaluating());
  #settledCount = 0;

  get isPending(): boolean {
    if (!(this.#resolving instanceof Set && this.#modules instanceof Map)) return false;
    if (this.#resolving.size > 0) return true;
    // This runs after each turn, and an import adds a module.
    if (this.#modules.size === this.#settledCount) return false;
    if (this.#evaluating().some((module) => !this.#earlier.has(module))) return true;
    this.#settledCount = this.#modules.size;
    return false;
  }

  #evaluating(): unknown[] {
    if (!(this.#modules instanceof Map)) return [];
    const modules: unknown[] = [...this.#modules.values()];
    return modules.filter((module) => fieldOf(module, 'promise') && !fieldOf(module, 'evaluated'));
  }
}

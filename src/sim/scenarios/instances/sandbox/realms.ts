/**
 * The global objects that code of an instance may see. Jest gives each test file its own, with its
 * own `Date`, `Math` and copy of `process`; the package's entry point adds it here.
 */
import { fieldOf, invoke } from './context.ts';

type Realm = typeof globalThis;

let ofTest: Realm = globalThis;

/** Jest runs one file at a time in a process, so the last realm is the only one in use. */
export function useRealm(realm: Realm): void {
  ofTest = realm;
}

export const realms = (): Realm[] => [...new Set([globalThis, ofTest])];

export const testEnvironment = (): NodeJS.ProcessEnv => ofTest.process.env;

export interface RunningTest {
  /** The words after `npx` that run a file. */
  readonly runner: readonly string[];
  readonly file: string;
  readonly name: string | undefined;
}

/** The running test, under Jest. */
export function jestTest(): RunningTest | undefined {
  const state = invoke(fieldOf(fieldOf(ofTest, 'expect'), 'getState'), []);
  const [file, name] = ['testPath', 'currentTestName'].map((field) => fieldOf(state, field));
  if (ofTest === globalThis || typeof file !== 'string') return undefined;
  return { runner: ['jest'], file, name: typeof name === 'string' ? name : undefined };
}

/** `simulate` as the package exports it. Jest's ES module loader gets that of `require.cts`. */
import { createRequire } from 'node:module';
import { runInThisContext } from 'node:vm';
import { simulate as own } from '../scenarios/service/simulate.ts';

const load: (path: string) => { simulate: typeof own } = createRequire(import.meta.url);

export const simulate: typeof own =
  runInThisContext('globalThis') === globalThis ? own : load('../require.cjs').simulate;

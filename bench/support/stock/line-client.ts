/**
 * A client in another language, as a process with a line protocol: `NUMBER get KEY`, `NUMBER set
 * KEY VALUE` or `NUMBER transact KEY VALUE`. It replies with the number, in any order, followed by
 * the error if there is one. It prints `0` when ready, and exits at end of input.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { StockClient } from '../steady-stock.ts';

/** @param command runs the file, which is in this folder and takes the port as its argument */
export const lineClient =
  ([program, ...args]: readonly string[], file: string) =>
  async ({ port }: { readonly port: number }): Promise<StockClient> => {
    const child = spawn(program, [...args, join(import.meta.dirname, file), `${port}`], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    child.on('exit', () => {
      throw new Error(`${file} has ended: docs/benchmarks.md says what it needs`);
    });
    const waiting = new Map<string, (error: string) => void>();
    let last = 0;
    const isReady = new Promise((resolve) => waiting.set('0', resolve));
    createInterface(child.stdout).on('line', (line) => {
      const [number, ...error] = line.split(' ');
      waiting.get(number)?.(error.join(' '));
      waiting.delete(number);
    });
    const ask = (...words: string[]): Promise<void> =>
      new Promise((resolve, reject) => {
        waiting.set(`${++last}`, (error) => (error === '' ? resolve() : reject(new Error(error))));
        child.stdin.write(`${last} ${words.join(' ')}\n`);
      });
    await isReady;
    return {
      get: (key) => ask('get', key),
      set: (key, value) => ask('set', key, value),
      transact: (key, value) => ask('transact', key, value),
    };
  };

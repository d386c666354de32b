/**
 * Runs the programs in the SDK docs. A line that ends in `console.log(…); // text` must print
 * that text.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startNode, type StartedNode } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';
import { SDK_PROGRAMS } from '../../harness/sdk-pages.ts';

const root = join(import.meta.dirname, '../../..');
const sdk = join(root, 'src', 'sdk');

let node: StartedNode;
let directory: string;
beforeAll(async () => {
  // Inside the repository, so that packages resolve.
  mkdirSync(join(root, '.cache'), { recursive: true });
  directory = mkdtempSync(join(root, '.cache', 'docs-'));
  node = await startNode();
});
afterAll(async () => {
  await node[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

test.each(SDK_PROGRAMS)(
  'the program in %s runs, and prints the documented output @all',
  async (page, own) => {
    const program = own
      .replaceAll('3000', String(await freePort()))
      .replaceAll("'@cachectl/client'", `'${join(sdk, 'connect.ts')}'`)
      .replaceAll("'@cachectl/client/keyv'", `'${join(sdk, 'keyv.ts')}'`)
      .replaceAll("'@cachectl/client/fastify'", `'${join(sdk, 'fastify.ts')}'`)
      .replaceAll("'@cachectl/client/memory'", `'${join(root, 'src', 'memory', 'index.ts')}'`)
      .replaceAll("'@cachectl/client/otel'", `'${join(sdk, 'otel.ts')}'`)
      .replaceAll('127.0.0.1:7400', node.address);
    const expected = Array.from(
      program.matchAll(/^console\.log.*; \/\/ (.*)$/gm),
      ([, said]) => said,
    );
    const file = join(directory, `${page}.ts`);
    writeFileSync(file, program);
    const child = spawn(process.execPath, ['--no-warnings', file], {
      cwd: directory,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const [said, errors] = await Promise.all([text(child.stdout), text(child.stderr)]);
    expect(errors).toBe('');
    expect(said.split('\n').slice(0, -1)).toEqual(expected);
  },
);

/**
 * `npm run try -- compat CASES [SERVER]`: how many cases of resp-compatibility a node passes, and how many
 * another server does.
 *
 * CASES is the `cts.json` of github.com/tair-opensource/resp-compatibility. SERVER is a program such as
 * `valkey-server`; the default is `redis-server`. Exits with 1 if the node passes fewer.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { startCacheNode } from '../test/harness/cache-node.ts';
import { failedCompatCases, readCompatCases } from '../test/harness/compat-cases.ts';
import { freePort } from '../test/harness/redis-server.ts';

const [path, program = 'redis-server'] = process.argv.slice(2);
if (process.argv.length < 3) {
  console.error('usage: npm run try -- compat CASES [SERVER]');
  process.exit(2);
}
const cases = readCompatCases(path);

async function passedAt(name: string, port: number): Promise<number> {
  const failures = await failedCompatCases(port, cases);
  console.log(`${name}: ${cases.length - failures.length} of ${cases.length} cases pass`);
  for (const failure of failures) console.log(`  ${failure}`);
  return cases.length - failures.length;
}

await using node = await startCacheNode();
const ours = await passedAt('cachectl', node.port);
const port = await freePort();
const server = spawn(program, ['--bind', '127.0.0.1', '--port', `${port}`, '--save', ''], {
  cwd: tmpdir(),
});
try {
  await once(server, 'spawn');
  for await (const chunk of server.stdout.iterator({ destroyOnReturn: false })) {
    if (String(chunk).includes('Ready to accept')) break;
  }
  if (ours < (await passedAt(program, port))) process.exitCode = 1;
} finally {
  server.kill('SIGKILL');
}

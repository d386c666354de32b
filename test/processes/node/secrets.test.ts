/** However a client sends a secret, it never appears in the node's diagnostics. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { startCacheNode } from '../../harness/cache-node.ts';
import { WireClient } from '../../harness/wire-client.ts';

const WAYS: ReadonlyArray<(secret: string) => readonly string[]> = [
  (secret) => ['AUTH', secret],
  (secret) => ['auth', 'default', secret],
  (secret) => ['AUTH', 'default', secret, 'more'],
  (secret) => ['HELLO', '3', 'AUTH', 'default', secret],
  (secret) => ['HELLO', '3', 'SETNAME', 'app', 'Auth', 'default', secret, 'more'],
  (secret) => ['HELLO', '3', 'AUTH', secret],
  (secret) => ['CONFIG', 'SET', 'maxclients', '100', 'RequirePass', secret],
  (secret) => ['CONFIG', 'SET', 'requirepass', secret, 'timeout'],
  (secret) => ['CONFIG', 'SET', 'masterauth', secret],
  (secret) => ['ACL', 'SETUSER', 'app', 'on', `>${secret}`],
  (secret) => ['MIGRATE', '127.0.0.1', '1', '', '0', '5', 'AUTH2', 'app', secret, 'KEYS', 'key'],
  (secret) => ['SENTINEL', 'SET', 'main', 'auth-pass', secret],
];

const QUESTIONS = [
  ...['SLOWLOG GET -1', 'CLIENT LIST', 'CLIENT INFO', 'INFO everything', 'LATENCY LATEST'],
  ...['LATENCY HISTOGRAM', 'LATENCY DOCTOR', 'MEMORY DOCTOR'],
].map((line) => line.split(' '));

it('a secret appears in no reply except that of CONFIG GET requirepass', async () => {
  await using running = await startCacheNode({ slowlogUs: 0, latencyThresholdMs: 1 });
  await using admin = await WireClient.to(running.port);
  const secrets = fc.stringMatching(/^[a-z0-9]{12,200}$/);
  const given = fc.array(fc.tuple(fc.constantFrom(...WAYS), secrets), { minLength: 1 });
  let runs = 0;
  const property = fc.asyncProperty(given, async (requests) => {
    // Repeated authentication failures from one address are throttled.
    await using client = await WireClient.to(running.port, `127.0.1.${(runs += 1) % 250}`);
    const asked = [['AUTH', 'any'], ...requests.map(([way, secret]) => way(secret))];
    const replies = [...(await client.exchange(asked)), ...(await admin.exchange(QUESTIONS))];
    const said = Buffer.concat(replies).toString('latin1');
    for (const [, secret] of requests) expect(said).not.toContain(secret.slice(0, 12));
    expect(said).toContain('(redacted)');
    // Clear the password, so that the next client does not need it.
    await admin.exchange([
      ['CONFIG', 'SET', 'requirepass', ''],
      ['SLOWLOG', 'RESET'],
    ]);
  });
  await fc.assert(property, { numRuns: 60 });
});

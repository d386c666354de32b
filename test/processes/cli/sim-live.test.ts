/** `sim live`: real clusters driven by a timeline, and cleanup however a run ends. */
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startCachectl } from '../../harness/cachectl.ts';
import { redisPyIsMissing } from '../../harness/python.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const example = join(import.meta.dirname, '../../../examples/live-failover');
const root = suiteDirectory();

const ONE_NODE = 'cluster: { peers: 1, nodes: 1, replicas: 0, shards: 1, lease: 5s }';
/** Starts an orphaned daemon that has its own process group and ignores SIGTERM. */
const DAEMON = `(setsid sh -c 'trap "" TERM; exec sleep 600' >/dev/null 2>&1 &)`;

/** Each run has its own temporary directory, which its processes have in their environment. */
function live(scenario: string, ...args: readonly string[]) {
  const directory = mkdtempSync(join(root, 'run-'));
  const file = `${directory}.yaml`;
  writeFileSync(file, scenario.startsWith('#') ? scenario : `version: 2\ntitle: Test\n${scenario}`);
  const run = startCachectl(['sim', 'live', file, ...args], {
    TMPDIR: directory,
    NODE_DISABLE_COMPILE_CACHE: '1',
  });
  const environmentOf = (pid: string): string => {
    try {
      return readFileSync(`/proc/${pid}/environ`, 'latin1');
    } catch {
      return '';
    }
  };
  const leftovers = (): string[] => [
    ...readdirSync(directory),
    ...readdirSync('/proc').filter((pid) => environmentOf(pid).includes(`TMPDIR=${directory}\0`)),
  ];
  return { ...run, leftovers, log: () => run.log };
}

test.skipIf(redisPyIsMissing())('the redis-py example sees the failover @all', async () => {
  const scenario = readFileSync(join(example, 'scenario.yaml'), 'utf8');
  const script = join(example, 'check_failover.py');
  await using run = live(scenario, '--wait-ready', '--', '/usr/bin/python3', script);
  const { exit, out, stderr } = await run.ended();
  expect(exit, out + stderr).toBe(0);
  expect(out).toMatch(/^failover: [1-9]\d* keys moved from 127\.0\.0\.1:\d+, 0 lost$/m);
  expect(stderr).toMatch(/not deterministic[^]*s\] crash n1\n[^]*exited with 0/);
  expect(run.leftovers()).toEqual([]);
});

test('a partition moves the shards, while clients still reach the old primary @all', async () => {
  const scenario = `lasts: 5m
cluster: { peers: 1, nodes: 2, shards: 2, lease: 3s }
timeline: [{ at: 0s, do: partition, between: n1, and: [leader, n2], for: 4m }]`;
  const script = `
    one=\${CACHECTL_SEEDS%%,*}; two=\${CACHECTL_SEEDS##*,}
    masters() { redis-cli -p \${two##*:} cluster nodes | grep -c "$1@.*master.*connected [0-9]"; }
    touch "$CACHECTL_READY_FILE"
    until [ "$(masters $one)$(masters $two)" = 01 ]; do sleep 0.2; done
    redis-cli -p \${one##*:} ping`;
  await using run = live(scenario, '--wait-ready', '--timeout', '2m', '--', 'sh', '-c', script);
  const { exit, out, stderr } = await run.ended();
  expect([exit, out], stderr).toEqual([0, 'PONG\n']);
  expect(stderr).toContain('not finished: partition n1 and leader, n2 for 4m at 0ms');
});

test('--strict fails a command that ends before a step @all', async () => {
  const step = (at: string) =>
    `lasts: 10m\n${ONE_NODE}\ntimeline: [{ at: ${at}, do: pause, who: primary of k, for: 1ms }]`;
  await using early = live(step('9m'), '--strict', '--', 'true');
  expect(await early.ended()).toMatchObject({
    exit: 1,
    stderr: expect.stringContaining('not played'),
  });
  await using empty = live(ONE_NODE, '--strict', '--', 'true');
  expect(await empty.ended()).toMatchObject({
    exit: 1,
    stderr: expect.stringContaining('no timeline'),
  });
});

test.each([
  ['get k', 0, 'At least 1 command succeeded'],
  ['incr k', 1, 'nothing was tested'],
])('--strict needs a success after the first step: %s gives %i @all', async (call, exit, text) => {
  const scenario = `lasts: 10m
cluster: { peers: 1, nodes: 1, proxies: 1, replicas: 0, shards: 1, lease: 5s }
timeline: [{ at: 0s, do: pause, who: primary of k, for: 1ms }]`;
  const marker = join(root, `resumed-${exit}`);
  const script = `redis-cli -u "$REDIS_URL" set k text; touch "$CACHECTL_READY_FILE"
    until [ -e ${marker} ]; do sleep 0.1; done; redis-cli -u "$REDIS_URL" ${call}; true`;
  await using run = live(scenario, '--strict', '--wait-ready', '--', 'sh', '-c', script);
  await expect.poll(() => run.log()).toContain('n1 resumes');
  writeFileSync(marker, '');
  expect(await run.ended()).toMatchObject({ exit, stderr: expect.stringContaining(text) });
});

test('passes arguments to the command, returns its exit code, and lists unplayed steps', async () => {
  const scenario = `lasts: 10m\n${ONE_NODE}\ntimeline: [{ at: 9m, do: crash, who: n1 }]`;
  const args = ['--help', '', '--', '-v', 'a b', '$HOME', '--timeout=1', '*', '--json'];
  const script = `${DAEMON}; redis-cli -u "$REDIS_URL" set a 1; printf '<%s>' "$@"; exit 42`;
  await using run = live(scenario, '--', 'sh', '-c', script, 'sh', ...args);
  const { exit, out, stderr } = await run.ended();
  expect([exit, out], stderr).toEqual([42, `OK\n${args.map((arg) => `<${arg}>`).join('')}`]);
  expect(stderr).toContain('not played: crash n1 at 9m');
  expect(stderr).toContain('that the command left running');
  expect(run.leftovers()).toEqual([]);
});

const PAUSED = `lasts: 10m\n${ONE_NODE}\ntimeline: [{ at: 0s, do: pause, who: n1, for: 9m }]`;
const HANGS = ['--', 'sh', '-c', `${DAEMON}; echo running; sleep 600`];

test.each([
  ['SIGINT', 130, 'Interrupted by SIGINT'],
  ['SIGTERM', 143, 'Interrupted by SIGTERM'],
  ['SIGKILL', null, 'cachectl was killed'],
] as const)('%s leaves nothing behind', async (signal, code, cause) => {
  await using run = live(PAUSED, ...HANGS);
  await run.line(/running/);
  expect(run.leftovers().length).toBeGreaterThan(5);
  run.process.kill(signal);
  const { exit, stderr } = await run.ended();
  expect([exit, stderr]).toEqual([code, expect.stringContaining(cause)]);
  await expect.poll(run.leftovers).toEqual([]);
});

test('a command that hangs is stopped at the timeout @all', async () => {
  await using run = live(PAUSED, '--timeout', '300ms', ...HANGS);
  const { exit, stderr } = await run.ended();
  expect([exit, stderr]).toEqual([124, expect.stringContaining('did not exit within 300ms')]);
  expect(run.leftovers()).toEqual([]);
});

test.each([
  [ONE_NODE, ['--', 'no-such-command'], 127, "'no-such-command' was not found"],
  [ONE_NODE, ['--', import.meta.dirname], 126, 'is not executable'],
  [ONE_NODE, ['true'], 2, 'the command to run is missing'],
  ['timeline: [{ at: 1s, do: slow-disk, who: m1, for: 1s }]', ['--', 'true'], 2, 'slow-disk at 1s'],
])('bad input %# is refused before anything starts', async (scenario, args, code, cause) => {
  await using run = live(scenario, ...args);
  const { exit, stderr } = await run.ended();
  expect([exit, stderr]).toEqual([code, expect.stringContaining(cause)]);
  expect(stderr).not.toContain('starting');
  expect(run.leftovers()).toEqual([]);
});

test("--traffic generates the scenario's own calls @all", async () => {
  const scenario = `lasts: 1s\n${ONE_NODE}
tenants: { shop: {} }
traffic:
  web: { client: plain, tenant: shop, rate: 0, keys: 5, reads: 0%, warm: false, timeout: 1m }
timeline: [{ at: 0s, do: burst, traffic: web, calls: 100 }]`;
  const script = `until [ "$(redis-cli -u "$CACHECTL_TENANT_SHOP_URL" dbsize 2>/dev/null)" = 5 ]; do sleep 0.1; done`;
  await using run = live(scenario, '--traffic', '--', 'sh', '-c', script);
  const { exit, stderr } = await run.ended();
  expect([exit, stderr]).toEqual([0, expect.stringMatching(/^web: \d+ calls, 0 failed/m)]);
});

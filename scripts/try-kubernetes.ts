/**
 * Runs the StatefulSets of deploy/kubernetes in network namespaces, with a real API server and no kubelet.
 *
 * A pod gets a new address whenever it restarts. A client writes throughout. Reports lost writes and
 * wrong probe results.
 *
 * It needs Linux, root, iproute2, kubectl, etcd and the Kubernetes servers. All namespaces, mounts and
 * processes end with it. Not covered: disruption budgets, evictions and kube-proxy.
 */
import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { z } from 'zod';
import { kubernetesIsMissing } from '../test/harness/kubernetes-api.ts';
import { rendered, type Resource } from '../test/harness/kubernetes.ts';
import { KnownWrites } from './known-writes.ts';
import { Machine } from './try-kubernetes/machine.ts';
import { type Pod, outputOf } from './try-kubernetes/pod.ts';
import { StatefulSet, type StatefulSetManifest } from './try-kubernetes/stateful-set.ts';

const WITHIN = '--within';
const COMMANDS = ['ip', 'setpriv', 'unshare', 'mount', 'chroot'];
const HEALTHY_MS = 240_000;

function missing(): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux';
  if (process.getuid?.() !== 0) return 'it needs root, for namespaces of its own';
  const absent = COMMANDS.find((name) => spawnSync('which', [name]).status !== 0);
  if (absent !== undefined) return `${absent} is not installed`;
  if (kubernetesIsMissing()) return 'it needs the Kubernetes servers';
  const may = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', 'true']).status === 0;
  return may ? undefined : 'this machine does not let it make namespaces';
}

if (!process.argv.includes(WITHIN)) {
  const why = missing();
  if (why !== undefined) {
    process.stderr.write(`Kubernetes cannot be tried here: ${why}\n`);
    process.exit(2);
  }
  const own = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const program = [process.execPath, import.meta.filename, WITHIN];
  // The child is killed however this process ends.
  const together = ['--pdeathsig', 'KILL', 'unshare', ...own, ...program];
  process.exit(spawnSync('setpriv', together, { stdio: 'inherit' }).status ?? 1);
}

const faults: string[] = [];
const startedAtMs = performance.now();

function say(message: string): void {
  const seconds = Math.round((performance.now() - startedAtMs) / 1000);
  process.stdout.write(`${String(seconds).padStart(4)} s  ${message}\n`);
}

function check(isSo: boolean, message: string): void {
  say(`${isSo ? 'yes' : 'NO '}  ${message}`);
  if (!isSo) faults.push(message);
}

const machine = new Machine();
const resources = rendered('base');

function setOf(name: string): StatefulSet {
  const isIt = ({ kind, metadata }: Resource): boolean =>
    kind === 'StatefulSet' && metadata.name === name;
  const manifest = resources.find(isIt);
  if (manifest === undefined) throw new Error(`there is no StatefulSet ${name}`);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the API server has validated it
  return new StatefulSet(machine, manifest as unknown as StatefulSetManifest);
}

/** The command that the CronJob runs. */
function rebalanceCommand(): readonly string[] {
  const job = resources.find(({ kind }) => kind === 'CronJob');
  const [, args = ''] = /"args":\[([^\]]*)\]/.exec(JSON.stringify(job)) ?? [];
  return ['cachectl', ...args.split(',').map((one) => one.replaceAll('"', ''))];
}

await machine.start(resources);
const meta = setOf('cachectl-meta');
const node = setOf('cachectl-node');

/**
 * The data that a command prints in the first meta pod. Its exit code is ignored, since it also
 * reports problems such as missing nodes.
 */
async function data<Schema extends z.ZodType>(
  schema: Schema,
  ...args: readonly string[]
): Promise<z.output<Schema>> {
  const ran = await meta.pods[0].exec('cachectl', ...args, '-o', 'json');
  if (ran.out === '') throw new Error(`cachectl ${args.join(' ')}: ${outputOf(ran)}`);
  return schema.parse(z.object({ data: z.unknown() }).parse(JSON.parse(ran.out)).data);
}

const nodesSchema = z.array(
  z.object({ name: z.string(), primaries: z.number(), replicas: z.number() }),
);
const secretSchema = z.object({ secret: z.string() });
const receiptsSchema = z.array(z.looseObject({ kind: z.string() }));
const statusSchema = z.object({ shards: z.object({ healthy: z.number(), total: z.number() }) });

async function holdings(): Promise<ReadonlyMap<string, number>> {
  const nodes = await data(nodesSchema, 'node', 'list');
  return new Map(nodes.map(({ name, primaries, replicas }) => [name, primaries + replicas]));
}

async function isReady(pods: readonly Pod[]): Promise<readonly boolean[]> {
  return Promise.all(pods.map(async (pod) => pod.passes('readinessProbe')));
}

async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + HEALTHY_MS;
  while (!(await isSo().catch(() => false))) {
    if (performance.now() > endMs) throw new Error(`it does not come about that ${what}`);
    await sleep(500);
  }
}

say('three meta peers and three nodes begin together');
await Promise.all([meta.scale(), node.scale()]);
await Promise.all([meta.until('readinessProbe'), node.until('readinessProbe')]);
const { secret } = await data(secretSchema, 'tenant', 'rotate-secret', 'default', '--yes');
const client = new Cluster([{ host: 'cachectl-node', port: 7400 }], {
  // A lost machine does not close its connections, so the client needs timeouts.
  redisOptions: { password: secret, connectTimeout: 2000, socketTimeout: 2000 },
  clusterRetryStrategy: () => 200,
});
client.on('error', () => {});
const writes = new KnownWrites(client);
await writes.fill();
const running = writes.run();

async function checkKeys(after: string): Promise<void> {
  const { message, isWhole } = await writes.look();
  check(isWhole, `nothing is lost ${after}: ${message}`);
  if (isWhole) return;
  const receipts = await data(receiptsSchema, 'receipt', 'list');
  const failovers = receipts.filter(({ kind }) => kind === 'failover');
  say(`${failovers.length} shards were not handed over: ${JSON.stringify(failovers.slice(0, 3))}`);
}

await node.restart();
await checkKeys('by a rolling update of the nodes');
await meta.restart();
await checkKeys('by a rolling update of the meta peers');

await node.lose(1);
await sleep(3000);
node.comeBack(1);
await node.until('startupProbe');
const [, early] = await isReady(node.pods);
const { shards } = await data(statusSchema, 'status');
check(!early || shards.healthy === shards.total, 'a node without its copies is not ready');
await node.until('readinessProbe');

say('two of three meta peers are gone');
await meta.lose(1, 2);
await until(
  'the last one is not ready',
  async () => !(await meta.pods[0].passes('readinessProbe')),
);
check(await meta.pods[0].passes('livenessProbe'), 'a meta peer without a leader is not dead');
check(await node.pods[0].passes('livenessProbe'), 'nor is a node without a meta leader');
meta.comeBack(1, 2);
await meta.until('readinessProbe');
await node.until('readinessProbe');

say('all meta peers come back at once, with other addresses');
await meta.lose(0, 1, 2);
meta.comeBack(0, 1, 2);
await Promise.all([meta.until('readinessProbe'), node.until('readinessProbe')]);

await node.scale(5);
await node.until('readinessProbe');
const rebalanced = await meta.pods[0].exec(...rebalanceCommand());
if (rebalanced.exit !== 0) say(outputOf(rebalanced));
const [third, fourth] = [3, 4].map((ordinal) => `cachectl-node-${ordinal}`);
const grown = await holdings();
check(
  [third, fourth].every((name) => (grown.get(name) ?? 0) > 0),
  `two more nodes have shards: ${[...grown].map(([name, count]) => `${name} ${count}`).join(', ')}`,
);
const before = await writes.look();
for (const message of await node.scale(3)) say(message);
await until('nodes that have left are removed', async () => (await holdings()).size === 3);
const after = await writes.look();
check(after.isWhole || !before.isWhole, `two fewer nodes lose nothing: ${after.message}`);

say('all nodes come back at once, empty, with other addresses');
await node.lose(0, 1, 2);
node.comeBack(0, 1, 2);
await node.until('readinessProbe');
await until('it serves again', async () => (await client.set('again', '1')) === 'OK');
writes.isOver = true;
await running;
client.disconnect();
for (const message of [...meta.restarts, ...node.restarts]) {
  check(false, `a kubelet would restart no container: ${message}`);
}
await machine.api[Symbol.asyncDispose]();
say(faults.length === 0 ? 'nothing was wrong' : `${faults.length} wrong`);
process.exit(faults.length === 0 ? 0 : 1);

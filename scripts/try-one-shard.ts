/**
 * Runs Django, Celery, RQ, Sidekiq and BullMQ on a one-shard tenant, with the proxies as their
 * Sentinels, through each kind of planned work, an outage of 30 s, and the loss of a node and a proxy.
 *
 * Each has its default settings, apart from the connection. Their workers are never restarted, and
 * each application must go on finishing jobs after each step. Calls that fail meanwhile are listed.
 * With `--tls`, Sidekiq and BullMQ run with TLS and a user name instead.
 *
 * Needs the registry for BullMQ, and Debian's packages: `npm run libraries -- --debian`. `TRY_PYTHON`
 * names another Python with these libraries.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Redis } from 'ioredis';
import { loadBullMq } from '../bench/support/bullmq.ts';
import { createCertificate } from '../src/cli/tls/certificate-directory.ts';
import { ClusterProcesses, type Part } from '../test/harness/cluster-processes.ts';
import { doPlannedWork, homeOf, PLANNED_WORK, stopCluster } from '../test/harness/planned-work.ts';
import { PYTHON as DEBIAN_PYTHON } from '../test/harness/python.ts';
import { freePort } from '../test/harness/redis-server.ts';
import { until } from '../test/harness/until.ts';

const host = '127.0.0.1';
const PYTHON = process.env['TRY_PYTHON'] ?? DEBIAN_PYTHON;
const HOME = 'app/default';
const OUTAGE_MS = 30_000;
const JOBS_PER_PHASE = 5;
const PHASE_MS_MAX = 120_000;
const JOB_EVERY_MS = 300;
const LOG_LINES = 15;

/** By application: its producer, then its worker. A producer prints `ok` for each finished job. */
const PROGRAMS: Readonly<Record<string, ReadonlyArray<readonly string[]>>> = {
  Django: [[PYTHON, 'django_app.py']],
  Celery: [
    [PYTHON, 'celery_app.py'],
    [PYTHON, '-m', 'celery', '--app', 'celery_app', 'worker'],
  ],
  RQ: [
    [PYTHON, 'rq_app.py'],
    [PYTHON, '-m', 'rq.cli', 'worker', '--config', 'rq_app'],
  ],
  Sidekiq: [
    ['/usr/bin/ruby', 'sidekiq_app.rb'],
    ['/usr/bin/sidekiq', '--require', './sidekiq_app.rb'],
  ],
};

class Application {
  finished = 0;
  /** Failed calls, which a loss may cause. */
  readonly errors: string[] = [];
  /** Wrong results, and programs that have exited. */
  readonly faults: string[] = [];

  hear(line: string): void {
    if (line === 'ok') this.finished++;
    else if (line.startsWith('error: ')) this.errors.push(line);
    else if (line.startsWith('wrong: ')) this.faults.push(line);
  }
}

const isSecure = process.argv.includes('--tls');
const bullMq = loadBullMq();
await using stack = new AsyncDisposableStack();
const directory = mkdtempSync(join(tmpdir(), 'cachectl-one-shard-'));
stack.defer(() => rmSync(directory, { recursive: true }));
await createCertificate({ directory, name: 'all', hosts: [host], days: 1, isOfClient: false });
const [cert, key, ca] = ['all.crt', 'all.key', 'ca.crt'].map((file) => join(directory, file));
const shape = {
  nodes: 3,
  replicas: 1,
  metaPeers: 1,
  nodeFlags: ['--warm-restart'],
  ...(isSecure && { tls: { cert, key, ca } }),
};
const cluster = stack.use(await ClusterProcesses.start(shape));
const { secret: password } = await until('the tenant is created', async () =>
  cluster.ask('tenant.create', {
    name: 'app',
    oneShard: true,
    policy: 'noeviction',
    ack: 'replica',
  }),
);
const entry = isSecure ? [] : ['--namespace', HOME];
const ports = await Promise.all([1, 2, 3].map(async () => freePort()));
const flag = isSecure ? '--tls-sentinel-port' : '--sentinel-port';
const proxies = await Promise.all(
  ports.map(async (port) => cluster.startProxy(...entry, flag, String(port))),
);
const tls = { ca: readFileSync(ca) };
const connection = {
  ...{ name: 'mymaster', sentinels: ports.map((port) => ({ host, port })), password },
  ...(isSecure && { username: 'app', tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
};

function run(application: Application, [program, ...args]: readonly string[]): void {
  const child = spawn(program, args, {
    cwd: join(import.meta.dirname, 'try-one-shard'),
    env: {
      ...process.env,
      ...{ TRY_PORTS: ports.join(), TRY_PASSWORD: password },
      ...{ PYTHONDONTWRITEBYTECODE: '1', ...(isSecure && { TRY_CA: ca }) },
    },
    stdio: ['ignore', 'pipe', 'pipe'],
    // Workers have children, which must end with them.
    detached: true,
  });
  const log: string[] = [];
  for (const stream of [child.stdout, child.stderr]) {
    createInterface(stream).on('line', (line) => {
      if (log.push(line) > LOG_LINES) log.shift();
      application.hear(line);
    });
  }
  const name = [program, ...args].join(' ');
  child.on('error', ({ message }) => application.faults.push(`${name}: ${message}`));
  child.on('close', () => application.faults.push(`${name} has exited:\n${log.join('\n')}`));
  stack.defer(() => {
    const isRunning = child.exitCode === null && child.signalCode === null;
    if (child.pid !== undefined && isRunning) process.kill(-child.pid, 'SIGKILL');
  });
}

function runBullMq(application: Application): void {
  const queue = new bullMq.Queue('jobs', { connection });
  const worker = new bullMq.Worker('jobs', async () => {}, { connection });
  const onError = (error: unknown): void => application.hear(`error: ${String(error)}`);
  for (const emitter of [queue, worker]) emitter.on('error', onError);
  worker.on('completed', () => application.hear('ok'));
  const timer = setInterval(() => void queue.add('job', {}).catch(onError), JOB_EVERY_MS);
  stack.defer(async () => {
    clearInterval(timer);
    await Promise.all([worker.close(), queue.close()]);
  });
}

const applications = new Map<string, Application>();
for (const name of isSecure ? ['Sidekiq', 'BullMQ'] : [...Object.keys(PROGRAMS), 'BullMQ']) {
  const application = new Application();
  applications.set(name, application);
  if (name === 'BullMQ') runBullMq(application);
  else for (const program of PROGRAMS[name]) run(application, program);
}

async function proxyInUse(): Promise<Part> {
  const client = new Redis(connection).on('error', () => {});
  const info = await client.info('server').finally(() => client.disconnect());
  const proxy = proxies.find(({ port }) => info.includes(`tcp_port:${port}\r`));
  if (proxy === undefined) throw new Error(`no proxy has answered: ${info}`);
  return proxy;
}

const PHASES: Readonly<Record<string, () => Promise<void>>> = {
  'at the start': async () => {},
  ...Object.fromEntries(
    PLANNED_WORK.map((work) => [
      `after a ${work}`,
      async () => doPlannedWork(work, cluster, proxies, HOME),
    ]),
  ),
  'after an outage of 30 s': async () => stopCluster(cluster, OUTAGE_MS),
  'after SIGKILL of the primary node': async () => {
    await cluster.untilHealthy();
    await cluster.kill((await homeOf(cluster, HOME)).primary);
  },
  'after SIGKILL of the proxy in use': async () => cluster.kill(await proxyInUse()),
};

for (const [phase, disturb] of Object.entries(PHASES)) {
  console.log(`${phase}:`);
  await disturb();
  const sinceMs = performance.now();
  const checks = [...applications].map(async ([name, application]) => {
    const wanted = application.finished + JOBS_PER_PHASE;
    const isOver = (): boolean => application.finished >= wanted || application.faults.length > 0;
    await until(name, isOver, { timeoutMs: PHASE_MS_MAX }).catch(() => {});
    const works = application.finished >= wanted && application.faults.length === 0;
    if (!works) process.exitCode = 1;
    const seconds = ((performance.now() - sinceMs) / 1000).toFixed(1);
    console.log(`${works ? 'yes' : 'NO '}  ${name} finishes ${JOBS_PER_PHASE} jobs (${seconds} s)`);
    const problems = new Set([...application.errors.splice(0), ...application.faults]);
    for (const problem of problems) console.log(`     ${problem}`);
  });
  await Promise.all(checks);
}

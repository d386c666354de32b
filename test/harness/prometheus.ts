/** A real Prometheus on this machine, and `promtool`, which comes with it. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from './redis-server.ts';
import { reportMissing } from './missing.ts';

/** Returns true, and prints a notice, if Prometheus is missing. Throws instead under `CI=true`. */
export function prometheusIsMissing(): boolean {
  const isThere = ['prometheus', 'promtool'].every(
    (name) => spawnSync(name, ['--version']).status === 0,
  );
  if (isThere) return false;
  reportMissing('prometheus', 'Debian: apt-get install prometheus');
  return true;
}

/** Runs `promtool` on a temporary file that holds `content` as JSON, which is valid YAML. */
export function promtool(
  command: readonly string[],
  content: unknown,
): { readonly status: number | null; readonly output: string } {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-promtool-'));
  const file = join(directory, 'rules.yaml');
  try {
    writeFileSync(file, JSON.stringify(content));
    const { status, stdout, stderr } = spawnSync('promtool', [...command, file]);
    return { status, output: `${String(stdout)}${String(stderr)}` };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** The problems that `promtool` finds in a metrics page. */
export function faultsOfMetrics(page: string): string {
  const { stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: page });
  return `${String(stdout)}${String(stderr)}`;
}

export interface Prometheus extends AsyncDisposable {
  /** Queries the HTTP API. Rejects on an error response. */
  ask(path: string): Promise<unknown>;
}

const STARTS_MAX = 5;

/** Scrapes the targets and evaluates the rules twice a second. */
export async function startPrometheus(
  targets: readonly string[],
  ruleFile: string,
): Promise<Prometheus> {
  for (let start = 1; ; start++) {
    const started = await startOnce(targets, ruleFile);
    if (typeof started !== 'string') return started;
    if (start === STARTS_MAX) throw new Error(`prometheus did not start:\n${started}`);
  }
}

/**
 * Can fail if another process takes the free port first.
 *
 * @returns the server, or its log if it has exited
 */
async function startOnce(
  targets: readonly string[],
  ruleFile: string,
): Promise<Prometheus | string> {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-prometheus-'));
  const port = await freePort();
  const config = join(directory, 'prometheus.yaml');
  const content = {
    global: { scrape_interval: '500ms', scrape_timeout: '500ms', evaluation_interval: '500ms' },
    rule_files: [ruleFile],
    scrape_configs: [{ job_name: 'cachectl', static_configs: [{ targets }] }],
  };
  writeFileSync(config, JSON.stringify(content));
  const flags = {
    'config.file': config,
    'storage.tsdb.path': join(directory, 'data'),
    'web.listen-address': `127.0.0.1:${port}`,
  };
  const child = spawn(
    'prometheus',
    Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
    { stdio: ['ignore', 'ignore', 'pipe'] },
  );
  const exited = once(child, 'exit');
  const dispose = async () => {
    child.kill('SIGKILL');
    await exited;
    rmSync(directory, { recursive: true });
  };
  let message = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (message += text));
  while (!message.includes('Server is ready')) {
    const hasEnded = await Promise.race([exited.then(() => true), once(child.stderr, 'data')]);
    if (hasEnded !== true) continue;
    rmSync(directory, { recursive: true });
    return message;
  }
  const ask = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/${path}`);
    const answer = (await response.json()) as { status: string; data: unknown };
    if (answer.status !== 'success') throw new Error(`${path}: ${JSON.stringify(answer)}`);
    return answer.data;
  };
  return { ask, [Symbol.asyncDispose]: dispose };
}

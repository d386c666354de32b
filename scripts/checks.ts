/** The static checks, which `npm run check` and `npm test` run. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

const root = join(import.meta.dirname, '..');

interface Check {
  readonly name: string;
  /** A script for Node.js, and its arguments. */
  readonly args: readonly string[];
}

/** More threads do half as much work again, and hardly finish sooner. */
const tsc = (project: string, cache: string) => [
  ...['node_modules/typescript/bin/tsc', '-p', project, '--singleThreaded'],
  ...['--incremental', '--tsBuildInfoFile', `.cache/${cache}.tsbuildinfo`],
];

/** Part of `npm test -- --quick`. */
export const QUICK_CHECKS: readonly Check[] = [
  { name: 'types', args: tsc('.', 'types') },
  { name: 'types of the console', args: tsc('src/console', 'console') },
  { name: 'format', args: ['node_modules/oxfmt/bin/oxfmt', '--list-different'] },
  { name: 'structure', args: ['scripts/structure.ts'] },
];

/** These have no cache, and take a minute. */
export const LINT_CHECKS: readonly Check[] = [
  { name: 'lint', args: ['node_modules/oxlint/bin/oxlint'] },
  { name: 'public types', args: ['scripts/public-types.ts'] },
  { name: 'dead code', args: ['node_modules/knip/bin/knip.js'] },
];

export async function runCheck(
  { args }: Check,
  environment: Readonly<Record<string, string>>,
): Promise<{ isOk: boolean; findings: string }> {
  const run = spawn(process.execPath, args, {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...environment },
  });
  const [out, errors] = await Promise.all([text(run.stdout), text(run.stderr), once(run, 'close')]);
  return { isOk: run.exitCode === 0, findings: out + errors };
}

/** Runs one program of `libraries/` against one server. */
import { execFileSync, spawn } from 'node:child_process';
import { extname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Library } from './list.ts';
import { condaFolder, folder } from './packages.ts';
import type { Target } from './servers.ts';

const LIMIT_MS = 45_000;

const INTERPRETERS: Readonly<Record<string, string>> = {
  '.js': process.execPath,
  // Debian's interpreter; another one in the PATH would not see Debian's packages.
  '.py': '/usr/bin/python3',
  '.php': '/usr/bin/php',
  '.rb': '/usr/bin/ruby',
  '.pl': '/usr/bin/perl',
};

/** The result of a program: it worked, reported an error, or silently gave a wrong result. */
export interface Outcome {
  readonly verdict: 'works' | 'error' | 'wrong';
  /** A description of the task if it worked; otherwise the error that a user would see. */
  readonly message: string;
}

/** The command line of a library's program. A Go program is compiled first. */
export function prepareProgram({ program, source }: Library): readonly string[] {
  const path = join(folder, program);
  if (source === 'conda-forge') return [join(condaFolder, 'bin/python'), path];
  if (extname(program) !== '.go') return [INTERPRETERS[extname(program)], path];
  const binary = path.replace(/\.go$/, '');
  execFileSync('/usr/bin/go', ['build', '-o', binary, path, join(folder, 'go/support.go')], {
    env: { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' },
  });
  return [binary];
}

export async function runProgram(
  [command, ...args]: readonly string[],
  target: Target,
  ports: readonly number[],
): Promise<Outcome> {
  const isCluster = target === 'cluster' || target === 'redisCluster';
  const child = spawn(command, args, {
    cwd: folder,
    env: {
      ...process.env,
      TRY_PORT: `${ports[0]}`,
      ...(isCluster ? { TRY_CLUSTER: ports.join(',') } : {}),
    },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  const ending = new Promise<'well' | 'badly' | 'late' | Error>((resolve) => {
    child.once('error', resolve);
    child.once('close', (code) => resolve(code === null ? 'late' : code === 0 ? 'well' : 'badly'));
  });
  const [end, printed, complaints] = await Promise.all([
    ending,
    text(child.stdout),
    text(child.stderr),
  ]);
  if (end instanceof Error) return { verdict: 'error', message: end.message };
  if (end === 'late') return { verdict: 'wrong', message: 'no answer within the time limit' };
  const last = lastLine(printed);
  if (end === 'well') return { verdict: 'works', message: last };
  const message = last.replace(/^failed: /, '') || lastLine(complaints);
  return { verdict: message.startsWith('no error, but ') ? 'wrong' : 'error', message };
}

function lastLine(printed: string): string {
  return printed.trim().split('\n').at(-1) ?? '';
}

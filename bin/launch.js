import { spawn, spawnSync } from 'node:child_process';
import { constants } from 'node:os';

const follower = new URL('follow-starter.js', import.meta.url).href;
/** After standard input, output and errors. */
const PIPE = 3;

/** On Windows `execve` exists, but throws. */
export const canReplaceProcess = process.execve !== undefined && process.platform !== 'win32';

/**
 * Runs the Node at `node` in place of this process: by `execve` where this Node has it, otherwise as a
 * child that gets this process' signals. The end of either is the other's end.
 *
 * @param {string} node path of the executable
 * @param {readonly string[]} args
 * @param {Readonly<Record<string, string | undefined>>} env
 */
export function launch(node, args, env = process.env) {
  if (node !== process.execPath) requireStartable(node);
  if (canReplaceProcess) {
    process.removeAllListeners('warning');
    process.execve?.(node, [node, ...args], env);
  }
  const child = spawn(node, ['--import', follower, ...args], {
    stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
    env: { ...env, CACHECTL_STARTER_PIPE: String(PIPE) },
  });
  for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'])) {
    process.removeAllListeners(signal);
    process.on(signal, () => child.kill(signal));
  }
  child.on('error', (error) => {
    console.error(`cachectl: cannot start ${node}: ${error.message}`);
    process.exit(1);
  });
  child.on('exit', (code, signal) => {
    process.exit(signal ? 128 + constants.signals[signal] : (code ?? 1));
  });
}

/**
 * Exits with the cause if the included Node cannot run on this system. Slim images lack a library that
 * it needs, and Alpine has another C library.
 *
 * @param {string} node
 */
function requireStartable(node) {
  const { status, error, stderr } = spawnSync(node, ['--version'], { encoding: 'utf8' });
  if (status === 0) return;
  const library = /(\S+): cannot open shared object file/.exec(stderr ?? '')?.[1];
  const cause =
    library === undefined
      ? `cannot run on this system: ${error?.message ?? stderr.trim()}`
      : `needs the system library ${library}, which is missing`;
  const install = library?.startsWith('libatomic.')
    ? 'Install it (apt-get install libatomic1, or dnf install libatomic), or use'
    : 'Use';
  console.error(
    `cachectl: the included Node.js (${node}) ${cause}.\n` +
      `  ${install} Node.js 24 or newer, and install cachectl with --omit=optional.`,
  );
  process.exit(1);
}

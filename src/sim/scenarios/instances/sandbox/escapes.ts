/**
 * Refuses the real I/O of instances, with an error that names it. The run fails even if the
 * service catches that error. Reading files and writing to the console are allowed.
 */
import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import fs from 'node:fs';
import net from 'node:net';
import workerThreads from 'node:worker_threads';
import { fieldOf, outside, type Call, type Patches } from './context.ts';

export const IN_A_FAKE = 'Pass the service a fake instead, or use `origin` as its database';

const FILE_CHANGES = [
  ...['writeFile', 'appendFile', 'truncate', 'copyFile', 'cp', 'rename', 'link', 'symlink'],
  ...['mkdir', 'mkdtemp', 'rm', 'rmdir', 'unlink', 'createWriteStream'],
];
const WRITE_FLAGS = fs.constants.O_WRONLY | fs.constants.O_RDWR;
const STDOUT_FD = 1;
const STDERR_FD = 2;

export function patchEscapes(patches: Patches): void {
  const refuse = (owner: object, name: string, what: (call: Call) => string | undefined): void =>
    patches.intercept(owner, name, (call) => {
      const description = what(call);
      if (description === undefined) return call.real();
      throw call.sandbox.escape(description, IN_A_FAKE);
    });
  refuse(globalThis, 'fetch', ({ args: [to] }) => `fetch(${textOf(fieldOf(to, 'url') ?? to)})`);
  refuse(globalThis, 'WebSocket', ({ args }) => `a WebSocket to ${textOf(args[0])}`);
  refuse(net.Server.prototype, 'listen', () => 'a server that listens on a real port');
  refuse(workerThreads, 'Worker', () => 'a worker thread');
  for (const name of ['bind', 'connect', 'send']) {
    refuse(dgram.Socket.prototype, name, () => 'a UDP socket');
  }
  refuse(
    childProcess.ChildProcess.prototype,
    'spawn',
    ({ args }) => `the child process ${textOf(fieldOf(args[0], 'file'))}`,
  );
  for (const name of ['spawnSync', 'execSync', 'execFileSync']) {
    refuse(childProcess, name, ({ args }) => `the child process ${textOf(args[0])}`);
  }
  for (const [owner, suffix] of [
    [fs, ''],
    [fs, 'Sync'],
    [fs.promises, ''],
  ] as const) {
    for (const name of FILE_CHANGES) {
      refuse(owner, name + suffix, ({ args: [path] }) =>
        isConsole(path) ? undefined : `fs.${name}${suffix}(${textOf(path)})`,
      );
    }
    refuse(owner, `open${suffix}`, ({ args: [path, flags] }) =>
      isForWriting(flags) ? `fs.open${suffix}(${textOf(path)}) for writing` : undefined,
    );
  }
  patches.intercept(process, 'exit', ({ sandbox, args: [code = 0] }) => {
    throw sandbox.fail('no-exception', `${sandbox.name} called process.exit(${textOf(code)})`);
  });
  // Test runners forward the output with real timers and messages.
  const output = [process.stdout, process.stderr].map((stream) => [stream, 'write'] as const);
  for (const [owner, name] of [
    ...output,
    ...Object.keys(console).map((key) => [console, key] as const),
  ]) {
    if (name === 'Console') continue;
    const isSpy = fieldOf(fieldOf(owner, name), 'mock') !== undefined;
    patches.intercept(owner, name, ({ sandbox, args, real }) => {
      const hasCallback = name === 'write' && typeof args.at(-1) === 'function';
      // A test may depend on its spy, so only the real output is dropped.
      return sandbox.loop.isQuiet && !hasCallback && !isSpy ? true : outside(real);
    });
  }
}

const textOf = (value: unknown): string => String(value);

const isConsole = (file: unknown): boolean => file === STDOUT_FD || file === STDERR_FD;

const isForWriting = (flags: unknown): boolean =>
  typeof flags === 'number'
    ? (flags & WRITE_FLAGS) !== 0
    : typeof flags === 'string' && /[wa+]/.test(flags);

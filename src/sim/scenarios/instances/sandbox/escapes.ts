/**
 * Refuses the real I/O of instances, with an error that names it. The run fails even if the
 * service catches that error. Reading files and writing to the console are allowed.
 */
import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import fs from 'node:fs';
import { devNull } from 'node:os';
import workerThreads from 'node:worker_threads';
import { fieldOf, objectOf, Patches, type Call } from './context.ts';
import { realms } from './realms.ts';

export const IN_A_FAKE = 'Pass the service a fake instead, or use `origin` as its database';

const ATTRIBUTE_CHANGES = ['chmod', 'chown', 'utimes'];
const FILE_CHANGES = [
  ...['writeFile', 'appendFile', 'truncate', 'copyFile', 'cp', 'rename', 'link', 'symlink'],
  ...['mkdir', 'mkdtemp', 'mkdtempDisposable', 'rm', 'rmdir', 'unlink', 'createWriteStream'],
  ...ATTRIBUTE_CHANGES.flatMap((name) => [name, `l${name}`, `f${name}`]),
];
const WRITES = /^(?:writeFile|appendFile|createWriteStream)$/;
const WRITE_FLAGS =
  fs.constants.O_WRONLY | fs.constants.O_RDWR | fs.constants.O_CREAT | fs.constants.O_TRUNC;
const STDOUT_FD = 1;
const STDERR_FD = 2;

export function patchEscapes(patches: Patches): void {
  const refuse = (owner: object, name: string, what: (call: Call) => string | undefined): void =>
    patches.intercept(owner, name, (call) => {
      const description = what(call);
      if (description === undefined) return call.real();
      throw call.sandbox.escape(description, IN_A_FAKE);
    });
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
        (
          name.startsWith('mkdir')
            ? fs.existsSync(textOf(path))
            : isHarmless(path) && WRITES.test(name)
        )
          ? undefined
          : `fs.${name}${suffix}(${textOf(path)})`,
      );
    }
    refuse(owner, `open${suffix}`, ({ args: [path, flags] }) =>
      isForWriting(flags) && path !== devNull
        ? `fs.open${suffix}(${textOf(path)}) for writing`
        : undefined,
    );
  }
  // A handle that is open for reading can still change the attributes of its file.
  patches.intercept(fs.promises, 'open', ({ args: [path], real }) =>
    Promise.resolve(real()).then((handle) => {
      for (const name of ATTRIBUTE_CHANGES) {
        new Patches().intercept(objectOf(handle), name, ({ sandbox }) => {
          throw sandbox.escape(`FileHandle.${name}(${textOf(path)})`, IN_A_FAKE);
        });
      }
      return handle;
    }),
  );
  for (const realm of realms()) {
    refuse(realm, 'WebSocket', ({ args }) => `a WebSocket to ${textOf(args[0])}`);
    // An instance's `process.pid` is virtual, and may be that of any real process.
    refuse(realm.process, 'kill', ({ args: [, signal] }) =>
      signal === 0 ? undefined : 'a signal to a process',
    );
    patches.intercept(realm.process, 'exit', ({ sandbox, args: [code = 0] }) => {
      throw sandbox.fail('no-exception', `${sandbox.name} called process.exit(${textOf(code)})`);
    });
  }
}

const textOf = (value: unknown): string => String(value);

const isHarmless = (file: unknown): boolean =>
  file === STDOUT_FD || file === STDERR_FD || file === devNull;

const isForWriting = (flags: unknown): boolean =>
  typeof flags === 'number'
    ? (flags & WRITE_FLAGS) !== 0
    : typeof flags === 'string' && /[wa+]/.test(flags);

/** Gives `connect()` the runtime of the instance that calls it. */
import { posix } from 'node:path';
import type {
  Address,
  ClientRuntime,
  ConnectAttempt,
  ConnectHandler,
  Disk,
  Timer,
} from '../../../../base/runtime/index.ts';
import { SIMULATED_RUNTIME } from '../../../../base/runtime/node/client.ts';
import { context, type Patches } from './context.ts';
import { realms } from './realms.ts';
import type { Sandbox } from './sandbox.ts';

export function patchSdk(patches: Patches): void {
  const get = (): ClientRuntime | undefined => {
    const sandbox = context.getStore();
    return sandbox && clientRuntime(sandbox);
  };
  for (const realm of realms()) patches.define(realm, SIMULATED_RUNTIME, { get });
}

function clientRuntime(sandbox: Sandbox): ClientRuntime {
  const { clock, timers, random, disk } = sandbox.runtime;
  const mayAct = (): boolean => sandbox.ownsCaller() && sandbox.admit();
  sandbox.usesSdk = true;
  const never = { cancel: () => {} };
  return {
    clock,
    random,
    timers: {
      ...timers,
      after: (delayMs, callback) => (mayAct() ? counted(sandbox, delayMs, callback) : never),
      defer: (callback) => (mayAct() ? timers.defer(callback) : undefined),
    },
    network: {
      connect: ({ host, port }, handler) => {
        const target = sandbox.hosts.find(host);
        if (target === undefined)
          sandbox.escape(`a connection to ${host}:${port}`, sandbox.hosts.hint);
        if (target === undefined || !mayAct()) return never;
        return connectHolding(sandbox, { host: target.process.name, port }, handler);
      },
    },
    openDisk: (root) => subdirectory(disk, encodeURIComponent(root)),
    warn: (message) => process.emitWarning(message, 'CachectlWarning'),
  };
}

function counted(sandbox: Sandbox, delayMs: number, callback: () => void): Timer {
  let isPending = true;
  const end = (): void => {
    if (isPending) sandbox.sdkTimers -= 1;
    isPending = false;
  };
  sandbox.sdkTimers += 1;
  const timer = sandbox.runtime.timers.after(delayMs, () => {
    end();
    callback();
  });
  return {
    cancel: () => {
      end();
      timer.cancel();
    },
  };
}

/** A connection of the SDK keeps a program alive, as a socket does. */
function connectHolding(
  sandbox: Sandbox,
  address: Address,
  handler: ConnectHandler,
): ConnectAttempt {
  const hold = sandbox.hold(`a connection of the SDK to ${address.host}`);
  let isConnected = false;
  const attempt = sandbox.hosts.connect(sandbox, address, {
    onConnect: (connection) => {
      isConnected = true;
      connection.hasTimeouts = true;
      connection.onClosed = hold.release;
      handler.onConnect(connection);
    },
    onError: (error) => {
      hold.release();
      handler.onError(error);
    },
  });
  return {
    cancel: () => {
      if (!isConnected) hold.release();
      attempt.cancel();
    },
  };
}

/** The instance's simulated disk, which keeps a write-behind journal over a restart. */
function subdirectory(disk: Disk, root: string): Disk {
  const at = (path: string): string => posix.join(`journal-${root}`, path);
  return {
    openAppend: (path, done) => disk.openAppend(at(path), done),
    read: (path, offset, length, done) => disk.read(at(path), offset, length, done),
    size: (path, done) => disk.size(at(path), done),
    rename: (from, to, done) => disk.rename(at(from), at(to), done),
    remove: (path, done) => disk.remove(at(path), done),
    list: (path, done) => disk.list(at(path), done),
    makeDirectory: (path, done) => disk.makeDirectory(at(path), done),
    syncDirectory: (path, done) => disk.syncDirectory(at(path), done),
    lock: (path, done) => disk.lock(at(path), done),
  };
}

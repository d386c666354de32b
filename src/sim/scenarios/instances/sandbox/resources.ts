/**
 * Watches the asynchronous resources that instances create. Node.js announces each of them,
 * whichever function was called, so this also covers functions that a library has saved.
 */
import { createHook } from 'node:async_hooks';
import crypto from 'node:crypto';
import timers from 'node:timers';
import zlib from 'node:zlib';
import { context, fieldOf, invoke, objectOf, type Patches } from './context.ts';
import { isImmediate, type EventLoop } from './event-loop.ts';
import { IN_A_FAKE } from './escapes.ts';
import { realms } from './realms.ts';
import type { Sandbox } from './sandbox.ts';
import { isTimeout, type NodeTimeout } from './timers.ts';

/** Real I/O that got past `escapes.ts`. It cannot be prevented here, only reported. */
const ESCAPES: ReadonlyMap<string, string> = new Map([
  ['PIPECONNECTWRAP', 'a Unix socket'],
  ['GETADDRINFOREQWRAP', 'a DNS lookup (use the addresses in `seeds` and `proxies`)'],
  ['GETNAMEINFOREQWRAP', 'a DNS lookup'],
  ['QUERYWRAP', 'a DNS query'],
  ['WORKER', 'a worker thread'],
  ['FSEVENTWRAP', 'a file watcher'],
  ['STATWATCHER', 'a file watcher'],
]);

const FILE_REQUESTS = new Set(['FSREQCALLBACK', 'FSREQPROMISE', 'FILEHANDLECLOSEREQ']);

let watched: EventLoop | undefined;

const callbacks = {
  trackPromises: false,
  init(id: number, type: string, _trigger: number, resource: object): void {
    const sandbox = context.getStore();
    if (sandbox !== undefined && type !== 'PROMISE') adopt(sandbox, id, type, resource);
  },
  after: (id: number): void => void watched?.localWork.delete(id),
};

/** One for all runs: if the watchdog interrupts a hook, Node.js accepts no change of hooks again. */
const hook = createHook(callbacks);

/** @param loop of the run that begins, or undefined when it ends */
export function watchResources(loop: EventLoop | undefined): void {
  watched = loop;
  if (loop === undefined) hook.disable();
  else hook.enable();
}

function adopt(sandbox: Sandbox, id: number, type: string, resource: object): void {
  if (type === 'TickObject') {
    guardTick(sandbox, resource);
  } else if (type === 'Timeout' && isTimeout(resource)) {
    if (!isOfHttpDate(resource)) sandbox.timers.adopt(resource);
  } else if (type === 'Immediate' && isImmediate(resource)) {
    sandbox.loop.adoptImmediate(sandbox, resource);
  } else if (FILE_REQUESTS.has(type)) {
    sandbox.loop.localWork.add(id);
  } else {
    const what = ESCAPES.get(type);
    if (what !== undefined) sandbox.escape(what, IN_A_FAKE);
  }
}

/** The timer of the process-wide cache of the HTTP `Date` header, which follows the real clock. */
const isOfHttpDate = (timeout: NodeTimeout): boolean =>
  !timeout.hasRef() && fieldOf(fieldOf(timeout, '_onTimeout'), 'name') === 'resetCache';

function guardTick(sandbox: Sandbox, tick: object): void {
  const callback = fieldOf(tick, 'callback');
  Reflect.set(tick, 'callback', (...args: unknown[]) => {
    if (!sandbox.loop.isOver) sandbox.guard(() => invoke(callback, args));
  });
}

const CRYPTO_JOBS = ['pbkdf2', 'scrypt', 'hkdf', 'argon2', 'sign', 'verify', 'generateKeyPair'];
const SUBTLE_JOBS = [
  ...['digest', 'encrypt', 'decrypt', 'sign', 'verify', 'deriveBits', 'deriveKey'],
  ...['importKey', 'exportKey', 'generateKey', 'wrapKey', 'unwrapKey'],
];

/** Makes compression and cryptography on the thread pool part of the turn that started them. */
export function patchLocalWork(patches: Patches): void {
  const streams: unknown = Object.getPrototypeOf(Object.getPrototypeOf(zlib.Gzip.prototype));
  const withCallback: Array<readonly [object, string]> = [
    [objectOf(streams), '_transform'],
    ...CRYPTO_JOBS.map((name) => [crypto, name] as const),
  ];
  for (const [owner, name] of withCallback) {
    const original = fieldOf(owner, name);
    patches.intercept(owner, name, ({ sandbox: { loop }, args, self, real }) => {
      const callback = args.at(-1);
      if (typeof callback !== 'function') return real();
      const done = (...results: unknown[]): unknown => {
        loop.localWork.delete(done);
        return invoke(callback, results);
      };
      const result = invoke(original, [...args.slice(0, -1), done], self);
      loop.localWork.add(done);
      // A stream that fails does not call back.
      invoke(fieldOf(self, 'once'), ['close', () => loop.localWork.delete(done)], self);
      return result;
    });
  }
  for (const name of SUBTLE_JOBS) {
    patches.intercept(crypto.subtle, name, ({ sandbox: { loop }, real }) => {
      const job = Promise.resolve(real());
      loop.localWork.add(job);
      return job.finally(() => loop.localWork.delete(job));
    });
  }
}

/**
 * The garbage collector runs at any real time, so an instance gets no finalizers. That of `fetch`
 * would cancel an unread response between two turns.
 */
export function patchFinalizers(patches: Patches): void {
  for (const { FinalizationRegistry } of realms())
    patches.intercept(objectOf(FinalizationRegistry.prototype), 'register', () => {});
}

/** Node.js ignores the clearing of an immediate that it has already taken from its queue. */
export function patchImmediates(patches: Patches): void {
  for (const owner of [...realms(), timers]) {
    patches.intercept(owner, 'clearImmediate', ({ sandbox, args, real }) => {
      const immediate = objectOf(args[0]);
      if (isImmediate(immediate)) sandbox.loop.cancelImmediate(immediate);
      return real();
    });
  }
}

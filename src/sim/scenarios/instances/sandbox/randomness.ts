/**
 * Seeded randomness for instances. Each replacement first calls the real function, which validates
 * the arguments and allocates the result.
 */
import crypto from 'node:crypto';
import Module, { syncBuiltinESMExports } from 'node:module';
import { types } from 'node:util';
import { invoke, Patches, type Call } from './context.ts';
import { realms } from './realms.ts';
import type { Sandbox } from './sandbox.ts';

export function patchRandomness(patches: Patches): void {
  for (const realm of realms())
    patches.intercept(realm.Math, 'random', ({ sandbox }) => fraction(sandbox));
  patches.intercept(globalThis.crypto, 'randomUUID', ({ sandbox }) => uuid(sandbox, 4));
  patches.intercept(globalThis.crypto, 'getRandomValues', ({ sandbox, real }) =>
    fill(sandbox, real()),
  );
  patches.intercept(Module.prototype, '_compile', ({ sandbox, real }) => {
    sandbox.loading += 1;
    try {
      return real();
    } finally {
      sandbox.loading -= 1;
    }
  });
}

// These are wrapped from the import on, not only during a run: modules commonly save them as they
// load, as in `const { randomUUID } = require('node:crypto')`. Other code gets the real results.
patchNodeCrypto(new Patches());
syncBuiltinESMExports();

function patchNodeCrypto(patches: Patches): void {
  const { randomBytes, randomFillSync, randomInt } = crypto;
  patches.intercept(crypto, 'randomUUID', ({ sandbox }) => uuid(sandbox, 4));
  patches.intercept(crypto, 'randomUUIDv7', ({ sandbox }) => uuid(sandbox, 7));
  patches.intercept(
    crypto,
    'randomBytes',
    withCallback((sandbox, args) => fill(sandbox, invoke(randomBytes, args))),
  );
  for (const name of ['randomFill', 'randomFillSync']) {
    patches.intercept(
      crypto,
      name,
      withCallback((sandbox, args) =>
        fill(sandbox, invoke(randomFillSync, args), args[1], args[2]),
      ),
    );
  }
  patches.intercept(
    crypto,
    'randomInt',
    withCallback((sandbox, args) => {
      invoke(randomInt, args);
      const [min, max] = (args[1] === undefined ? [0, args[0]] : args).map(Number);
      return min + Math.floor(fraction(sandbox) * (max - min));
    }),
  );
}

/** For a function that either returns its result or passes it to a callback. */
function withCallback(draw: (sandbox: Sandbox, args: readonly unknown[]) => unknown) {
  return ({ sandbox, args }: Call): unknown => {
    const callback = args.at(-1);
    if (typeof callback !== 'function') return draw(sandbox, args);
    process.nextTick(callback, null, draw(sandbox, args.slice(0, -1)));
    return undefined;
  };
}

/** In [0, 1), with 53 random bits. */
function fraction(sandbox: Sandbox): number {
  return ((sandbox.randomUint32() >>> 5) * 2 ** 26 + (sandbox.randomUint32() >>> 6)) / 2 ** 53;
}

/** `offset` and `count` are in elements of `target`. */
function fill(sandbox: Sandbox, target: unknown, offset?: unknown, count?: unknown): unknown {
  let bytes: Uint8Array = new Uint8Array(0);
  if (types.isAnyArrayBuffer(target)) bytes = new Uint8Array(target);
  if (ArrayBuffer.isView(target)) {
    bytes = new Uint8Array(target.buffer, target.byteOffset, target.byteLength);
  }
  const unit = types.isTypedArray(target) ? target.BYTES_PER_ELEMENT : 1;
  const start = Number(offset ?? 0) * unit;
  const length = count === undefined ? bytes.length - start : Number(count) * unit;
  for (let i = start; i < start + length; i += 1) bytes[i] = sandbox.randomUint32() >>> 24;
  return target;
}

/** RFC 9562. Version 7 begins with the time. */
function uuid(sandbox: Sandbox, version: 4 | 7): string {
  const bytes = Buffer.alloc(16);
  fill(sandbox, bytes);
  if (version === 7) bytes.writeUIntBE(sandbox.wallMs(), 0, 6);
  bytes[6] = (bytes[6] & 0x0f) | (version << 4);
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/**
 * Seeded randomness for instances. Each replacement first calls the real function, which validates
 * the arguments and allocates the result.
 */
import crypto from 'node:crypto';
import { types } from 'node:util';
import { invoke, type Call, type Patches } from './context.ts';
import type { Sandbox } from './sandbox.ts';

export function patchRandomness(patches: Patches): void {
  const { randomBytes, randomFillSync, randomInt } = crypto;
  patches.intercept(Math, 'random', ({ sandbox }) => fraction(sandbox));
  patches.intercept(globalThis.crypto, 'getRandomValues', ({ sandbox, real }) =>
    fill(sandbox, real()),
  );
  for (const owner of [crypto, globalThis.crypto]) {
    patches.intercept(owner, 'randomUUID', ({ sandbox }) => uuid(sandbox, 4));
  }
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
function fraction({ runtime: { random } }: Sandbox): number {
  return ((random.uint32() >>> 5) * 2 ** 26 + (random.uint32() >>> 6)) / 2 ** 53;
}

/** `offset` and `count` are in elements of `target`. */
function fill({ runtime }: Sandbox, target: unknown, offset?: unknown, count?: unknown): unknown {
  let bytes: Uint8Array = new Uint8Array(0);
  if (types.isAnyArrayBuffer(target)) bytes = new Uint8Array(target);
  if (ArrayBuffer.isView(target)) {
    bytes = new Uint8Array(target.buffer, target.byteOffset, target.byteLength);
  }
  const unit = types.isTypedArray(target) ? target.BYTES_PER_ELEMENT : 1;
  const start = Number(offset ?? 0) * unit;
  const length = count === undefined ? bytes.length - start : Number(count) * unit;
  bytes.set(runtime.random.bytes(length), start);
  return target;
}

/** RFC 9562. Version 7 begins with the time. */
function uuid(sandbox: Sandbox, version: 4 | 7): string {
  const bytes = Buffer.from(sandbox.runtime.random.bytes(16));
  if (version === 7) bytes.writeUIntBE(sandbox.wallMs(), 0, 6);
  bytes[6] = (bytes[6] & 0x0f) | (version << 4);
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

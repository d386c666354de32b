/** The console output of instances. It is real, except in the reruns of a failing seed. */
import fs from 'node:fs';
import process from 'node:process';
import { fieldOf, invoke, outside, type Patches } from './context.ts';
import { realms } from './realms.ts';

export function patchOutput(patches: Patches): void {
  const streams = [process.stdout, process.stderr];
  const consoles = realms().flatMap(({ console }) =>
    Object.keys(console).map((key) => [console, key] as const),
  );
  for (const [owner, name] of [...streams.map((own) => [own, 'write'] as const), ...consoles]) {
    if (name === 'Console') continue;
    const original = fieldOf(owner, name);
    const isSpy = fieldOf(original, 'mock') !== undefined;
    patches.intercept(owner, name, ({ sandbox, args, self }) => {
      const callback =
        name === 'write' && typeof args.at(-1) === 'function' ? args.at(-1) : undefined;
      // A real stream would call back, or ask for a pause, at a time that the seed does not determine.
      if (callback !== undefined) process.nextTick(() => invoke(callback, []));
      // A test may depend on its spy, so only the real output is dropped.
      if (sandbox.loop.isQuiet && !isSpy) return true;
      // Test runners forward the output with real timers and messages.
      const result = outside(() => invoke(original, callback ? args.slice(0, -1) : args, self));
      return name === 'write' || result;
    });
  }
  // Loggers such as pino write to the file descriptors themselves.
  for (const name of ['write', 'writeSync']) {
    patches.intercept(fs, name, ({ args, real }) => {
      const [descriptor, data, offset, length] = args;
      const stream = descriptor === 1 || descriptor === 2 ? streams[descriptor - 1] : undefined;
      if (stream === undefined || (typeof data !== 'string' && !(data instanceof Uint8Array)))
        return real();
      const start = typeof offset === 'number' ? offset : 0;
      const end = typeof length === 'number' ? start + length : undefined;
      const bytes = typeof data === 'string' ? Buffer.from(data) : data.subarray(start, end);
      stream.write(bytes);
      if (name === 'writeSync') return bytes.length;
      return process.nextTick(() => invoke(args.at(-1), [null, bytes.length, data]));
    });
  }
}

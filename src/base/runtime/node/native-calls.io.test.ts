import { spawnSync } from 'node:child_process';
import { builtinModules } from 'node:module';
import { expect, it } from 'vitest';

const hasFfi = process.platform === 'linux' && builtinModules.includes('node:ffi');

const script = `
  import { bindDirect, native, signature } from '${new URL('native-calls.ts', import.meta.url).href}';
  const abs = bindDirect('abs', 'i32', 'i32');
  const isWrapped = abs === native().lib.getFunction('abs', signature('i32', 'i32'));
  // Enough calls for V8 to compile a direct one.
  let sum = 0;
  for (let at = 0; at < 200_000; at++) sum += abs(-(at % 5) - 1);
  console.log(JSON.stringify({ isWrapped, sum }));`;

it.runIf(hasFfi).each([
  { flags: [], isWrapped: true },
  { flags: ['--expose-internals'], isWrapped: false },
])('calls C without a warning, with $flags', ({ flags, isWrapped }) => {
  const args = [...flags, '--input-type=module', '--eval', script];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stderr).toBe('');
  expect(JSON.parse(stdout)).toEqual({ isWrapped, sum: 600_000 });
});

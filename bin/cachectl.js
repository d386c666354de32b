#!/usr/bin/env node
/**
 * The command. Runs on this Node if it is supported, and otherwise on the included
 * one. A checkout runs from its sources, an installed package from `program`.
 */
import './first-signals.js';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import * as module from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { canReplaceProcess, launch } from './launch.js';
import { findOwnNode } from './own-node.js';
import { hasStreamBinding } from './stream-binding.js';

if (process.env['NO_COLOR'] || process.env['TERM'] === 'dumb') {
  // It would win over both.
  delete process.env['FORCE_COLOR'];
}

// oclif would load all of semver to compare Node's version, which is done below: a third of its start.
process.env['OCLIF_DISABLE_ENGINE_WARNING'] = 'true';

const NODE_MAJOR_MIN = 24;
const nodeMajor = Number(process.versions.node.split('.')[0]);
const [v8Major, v8Minor] = process.versions.v8.split('.').map(Number);
/** Newer than V8 14.6, which the included Node has. */
const isNewerV8 = v8Major > 14 || (v8Major === 14 && v8Minor > 6);

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const sources = join(root, 'src', 'cli', 'main.ts');

async function findNode() {
  if (!existsSync(sources)) return findOwnNode();
  const { projectNode } = await import('../scripts/install.js');
  return existsSync(projectNode) ? projectNode : undefined;
}

if (existsSync(sources) && !existsSync(join(root, 'node_modules'))) {
  const { installPackages } = await import('../scripts/install.js');
  installPackages();
}

const serves = ['node', 'proxy', 'meta'].includes(process.argv[2]) && process.argv[3] === 'start';
const servesClients = serves && process.argv[2] !== 'meta';
const simulates =
  process.argv[2] === 'sim' &&
  ['run', 'drill', 'explore', 'shrink', 'explain'].includes(process.argv[3]);
const command = [fileURLToPath(import.meta.url), ...process.argv.slice(2)];
/**
 * glibc keeps freed memory for each thread, about 10 MB in all, unless it is told otherwise at the start.
 * Threads that simulate would wait for each other.
 */
const thrifty = simulates ? process.env : { MALLOC_ARENA_MAX: '1', ...process.env };

/**
 * A collection of garbage waits for each helper thread that has begun, and on a busy machine such a thread
 * may get no processor for 20 ms. Alone, one of young objects takes half a millisecond, and one of all
 * objects two thirds of the time that it takes with helpers.
 */
const servingFlags = serves ? ['--single-threaded-gc'] : [];
// See `native-calls.ts`.
if (serves) servingFlags.push('--expose-internals');
// A request passes through many small functions, more than V8 inlines by default.
if (servesClients)
  servingFlags.push(
    '--max-inlined-bytecode-size-cumulative=4000',
    '--max-inlined-bytecode-size=900',
    '--max-inlined-bytecode-size-absolute=9000',
  );
/**
 * A simulated cluster is over within a second: most of its objects end before they are copied even once.
 * Its large buffers alone would have all garbage collected as often, where they do not count as part of
 * the heap.
 */
const simulationFlags = simulates ? ['--min-semi-space-size=64', '--max-semi-space-size=64'] : [];
// V8 14.8 has removed this flag.
if (simulates && nodeMajor >= 26 && !isNewerV8) {
  simulationFlags.push('--external-memory-accounted-in-global-limit');
}
const nodeFlags = supported([...servingFlags, ...simulationFlags]);

/**
 * Node exits on an unknown flag, and V8 removes flags without notice.
 *
 * @param {string[]} flags
 */
function supported(flags) {
  if (!isNewerV8 || flags.length === 0) return flags;
  const { stdout } = spawnSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  const known = new Set(stdout?.match(/(?<=^ +)--[\w-]+/gm));
  return flags.filter((flag) => flag === '--expose-internals' || known.has(flag.split('=')[0]));
}

/** Prevents a loop if the included Node lacks the binding too. */
const FELL_BACK = 'CACHECTL_USES_INCLUDED_NODE';
const needsFallback = nodeMajor >= NODE_MAJOR_MIN && !process.env[FELL_BACK] && !hasStreamBinding();
const fallback = needsFallback ? await findNode() : undefined;

if (fallback !== undefined) {
  launch(fallback, [...nodeFlags, ...command], { ...thrifty, [FELL_BACK]: '1' });
} else if (nodeMajor >= NODE_MAJOR_MIN) {
  const isReady = nodeFlags.every((flag) => process.execArgv.includes(flag));
  // Only in place of this process: a child would take more than is saved.
  if (!isReady && canReplaceProcess && process.channel === undefined) {
    launch(process.execPath, [...nodeFlags, ...process.execArgv, ...command], thrifty);
  }
  module.enableCompileCache?.();
  if (serves) {
    // While code is loaded V8's space for young objects would grow to 15 MB, and stay there.
    setFlagsFromString('--semi-space-growth-factor=1');
  }
  if (['import', 'export'].includes(process.argv[2])) {
    // On a busy machine, the thread that frees dead buffers falls behind by 100 MB.
    setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  }
  const file = existsSync(sources) ? sources : join(root, 'program', 'cli', 'main.js');
  const { main } = await import(pathToFileURL(file).href);
  await main(process.argv.slice(2));
} else {
  const node = await findNode();
  if (node === undefined) {
    console.error(
      `cachectl needs Node ${NODE_MAJOR_MIN} or newer. This is ${process.version} (${process.execPath}), ` +
        'and no newer one is installed with cachectl: the lite package has none, and --omit=optional ' +
        'leaves it out of the full package.\n  Put a newer Node first on PATH, or install the full package.',
    );
    process.exit(1);
  }
  launch(node, [...nodeFlags, ...command], thrifty);
}

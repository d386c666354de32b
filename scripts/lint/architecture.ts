/**
 * The architecture as tables: which folder may import which, and what simulated code may use.
 * `plugin.ts` turns them into two lint rules. Anything that is not listed is refused.
 */

/** The layers of `src`: what each folder may import, besides itself. */
export const LAYERS: Readonly<Record<string, readonly string[]>> = (() => {
  const belowRaft = ['base/runtime', 'base/resp', 'rpc', 'base/wal', 'engine', 'model'];
  const ground = [...belowRaft, 'raft'];
  const parts = ['meta', 'node', 'sdk', 'observe'];
  const tools = ['tools/manifest', 'tools/load', 'tools/transfer'];
  const program = [...ground, ...parts, ...tools, 'proxy', 'sim', 'base/rdb'];
  return {
    'base/runtime': [],
    'base/resp': ['base/runtime'],
    engine: ['base/runtime'],
    'base/lua': ['base/runtime'],
    model: ['base/runtime'],
    'base/rdb': ['base/runtime', 'base/resp'],
    'base/wal': ['base/runtime'],
    raft: ['base/runtime', 'base/resp', 'base/wal'],
    rpc: ['base/runtime', 'base/resp', 'model'],
    meta: ground,
    node: [...ground, 'base/lua', 'base/rdb'],
    sdk: belowRaft,
    observe: ground,
    memory: [...ground, 'node', 'sdk'],
    proxy: [...ground, 'node', 'sdk'],
    'tools/load': [...ground, 'sdk'],
    'tools/transfer': [...ground, 'base/rdb', 'node', 'sdk', 'memory'],
    'tools/manifest': [...ground, 'meta'],
    sim: [...ground, ...parts, 'proxy', 'tools/manifest'],
    cli: program,
    commands: [...program, 'cli'],
    // Only types, and the few files that import nothing.
    console: ['model', 'meta'],
  };
})();

/**
 * The layers of `src/node`, from the bottom up: its subfolders, and the files beside them. Each may
 * import only those in earlier rows, also as types.
 */
export const NODE_LAYERS: ReadonlyArray<readonly string[]> = [
  ['key-text.ts', 'same-bytes.ts', 'slots.ts', 'small-integer.ts', 'version.ts'],
  ['process-facts.ts', 'settings.ts', 'stats', 'routing'],
  ['replication', 'request'],
  ['access'],
  ['tenants'],
  ['connection'],
  ['exec'],
  ['auth'],
  ['proxy-hook.ts'],
  ['notifications', 'scripts', 'outage', 'witness'],
  ['admission'],
  ['client-compat'],
  ['observability'],
  ['cluster'],
  ['persistence', 'housekeeping.ts'],
  ['config.ts'],
  ['node-parts.ts', 'warm-up'],
  ['fixed-parameters.ts', 'health.ts'],
  ['parameters.ts'],
  ['introspection'],
  ['commands', 'executor.ts'],
  ['node.ts'],
  ['index.ts'],
];

/** The folder of `src` that runs in a browser, and so may import no Node.js module. */
export const BROWSER = 'console';

/**
 * Files, or folders ending in `/`, that run only in the real process or in a browser. They may use
 * any API and `src/base/runtime/node`, and the simulator never runs them.
 */
export const REAL_PROCESS: readonly string[] = [
  'src/base/runtime/node/',
  'src/cli/',
  'src/commands/',
  'src/console/',
  'src/tools/load/',
  'src/memory/memory-cache.ts',
  // Reads part of the program from disk, as an import does.
  'src/base/lua/instrumented.ts',
  'src/meta/http/',
  'src/observe/http/',
  'src/sim/kernel/globals.ts',
  'src/sim/host/',
  'src/sim/scenarios/instances/',
  'src/sim/node-version.ts',
  'src/sim/require.cts',
  'src/sim/kernel/promises.ts',
  'src/sdk/connect.ts',
  'src/sdk/fastify.ts',
  'src/sdk/fastify-keys.ts',
  'src/sdk/next.ts',
  'src/sdk/next-marks.ts',
  'src/sdk/next-renders.ts',
  'src/sdk/node-version.ts',
  'src/sdk/otel.ts',
];

/** The real implementation of `Runtime`, which simulated code may not import. */
export const REAL_RUNTIME = 'src/base/runtime/node/';

/** Node.js modules with pure functions; `names` limits what may be imported. */
export const PURE_MODULES: Readonly<Record<string, { readonly names: readonly string[] | 'all' }>> =
  {
    'node:assert': { names: 'all' },
    'node:async_hooks': { names: ['AsyncLocalStorage'] },
    'node:buffer': { names: ['Buffer', 'constants', 'isUtf8', 'isAscii'] },
    'node:crypto': { names: ['createHash', 'createHmac', 'scryptSync', 'timingSafeEqual', 'hash'] },
    'node:diagnostics_channel': { names: 'all' },
    'node:events': { names: ['EventEmitter'] },
    'node:path': { names: ['posix'] },
    'node:perf_hooks': { names: ['createHistogram', 'RecordableHistogram', 'Histogram'] },
    'node:string_decoder': { names: 'all' },
    'node:util': { names: ['format', 'inspect', 'isDeepStrictEqual', 'types'] },
    'node:v8': { names: ['serialize', 'deserialize'] },
    'node:zlib': { names: ['crc32', 'deflateRawSync', 'inflateRawSync', 'gzipSync', 'gunzipSync'] },
  };

/** Packages that touch no clock, timer, randomness, network or disk. */
export const PURE_PACKAGES: readonly string[] = ['@opentelemetry/api', 'fast-check', 'yaml', 'zod'];

/** The only globals that simulated code may use. */
export const PURE_GLOBALS: ReadonlySet<string> = new Set(
  `Object Function Array Number parseFloat parseInt Infinity NaN undefined Boolean String Symbol
  Promise RegExp JSON Math Map Set WeakMap WeakSet BigInt Proxy Reflect Iterator isFinite isNaN
  Error AggregateError EvalError RangeError ReferenceError SyntaxError TypeError URIError
  SuppressedError DisposableStack AsyncDisposableStack ArrayBuffer SharedArrayBuffer DataView
  Atomics Buffer Uint8Array Int8Array Uint16Array Int16Array Uint32Array Int32Array Float16Array
  Float32Array Float64Array Uint8ClampedArray BigUint64Array BigInt64Array decodeURI
  decodeURIComponent encodeURI encodeURIComponent URL URLSearchParams TextEncoder TextDecoder
  AbortController AbortSignal DOMException Event EventTarget structuredClone
  WebAssembly`.split(/\s+/),
);

/** Impure members of globals that are otherwise pure. */
export const IMPURE_MEMBERS: Readonly<Record<string, readonly string[]>> = {
  Math: ['random'],
  Atomics: ['wait', 'waitAsync', 'pause'],
  AbortSignal: ['timeout'],
};

/**
 * Fixtures that a folder's tests share. They obey the layers, so support that needs the simulator or
 * several layers belongs in `test/harness/simulated`.
 */
export const isTestSupport = (path: string) => path.endsWith('/test-support.ts');

/** The one file outside `src` that test support may import. It imports nothing itself. */
export const TEST_EFFORT = 'test/harness/effort.ts';

export const isTest = (path: string) => path.endsWith('.test.ts') || isTestSupport(path);

/**
 * Builds the package `@cachectl/client`: only the files of `dist` that the client imports. It has
 * no dependencies, so a service that needs just the client installs neither Node.js nor the CLI.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { z } from 'zod';
import { reachedFrom } from './imports.ts';

/** The folder of the CommonJS bundle, for programs that use `require`, such as Jest and NestJS. */
const COMMON_JS = 'cjs';
/** The entry points, by their subpath in `exports`. */
const ENTRIES = {
  '.': 'sdk/connect',
  './fastify': 'sdk/fastify',
  './keyv': 'sdk/keyv',
  './memory': 'memory/index',
  './next': 'sdk/next',
  './otel': 'sdk/otel',
};
/** The cache node that `./memory` embeds, bundled into one file with its dependencies. */
const NODE = { from: 'node/node.js', to: 'node/index.js' };
/** The optional peer dependencies of `./otel` and `./fastify`. */
const PEERS = ['@opentelemetry/api', 'fastify'];
const FASTIFY = '5';
const PAGES = [
  ...['sdk-guide.md', 'sdk.md', 'sdk-reads.md', 'sdk-writes.md'],
  ...['errors.md', 'leases.md'],
];
const README = `# @cachectl/client

The cachectl SDK: a cache client with stampede protection and no dependencies. It also works with Redis and Valkey.

\`\`\`js
import { connect } from '@cachectl/client';

const cache = await connect({ seeds: ['127.0.0.1:7400'] });
const user = await cache.getOrSet({ key: 'user:7', load: () => ({ name: 'Ada' }), ttl: '10m' });
await cache.close();
\`\`\`

[Guide](docs/sdk-guide.md), [reference](docs/sdk.md), [read-through caching](docs/sdk-reads.md), [write-through and write-behind](docs/sdk-writes.md), [errors](docs/errors.md).
`;

/** @param out has `dist`, and gets `build/client` */
export async function writeClientPackage(root: string, out: string): Promise<void> {
  const target = join(out, 'build', 'client');
  rmSync(target, { recursive: true, force: true });
  const dist = join(out, 'dist');
  const entries = Object.values(ENTRIES).flatMap((entry) =>
    ['js', 'd.ts'].map((ending) => join(dist, `${entry}.${ending}`)),
  );
  for (const file of reachedFrom(entries, PEERS, join(dist, NODE.to))) {
    const folders = file.endsWith('.d.ts') ? ['dist', COMMON_JS] : ['dist'];
    for (const folder of folders) {
      const copy = join(target, folder, relative(dist, file));
      mkdirSync(dirname(copy), { recursive: true });
      if (file.endsWith('.d.ts'))
        writeFileSync(copy, forOlderCompilers(readFileSync(file, 'utf8')));
      else copyFileSync(file, copy);
    }
  }
  await buildNode(dist, join(target, 'dist'));
  await buildCommonJs(dist, join(target, COMMON_JS));
  const own = manifestSchema.parse(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')));
  const { version, license, engines } = own;
  const peerDependencies = { ...own.peerDependencies, fastify: FASTIFY };
  const exported: Record<string, unknown> = { './package.json': './package.json' };
  for (const [name, entry] of Object.entries(ENTRIES)) {
    exported[name] = { import: placesOf('dist', entry), require: placesOf(COMMON_JS, entry) };
  }
  const manifest = {
    name: '@cachectl/client',
    version,
    description: 'The cachectl SDK: a cache client for Node.js services.',
    license,
    type: 'module',
    sideEffects: ['./dist/sdk/node-version.js'],
    engines,
    exports: exported,
    // For TypeScript configurations that ignore `exports`.
    main: placesOf(COMMON_JS, ENTRIES['.']).default,
    types: placesOf(COMMON_JS, ENTRIES['.']).types,
    typesVersions: {
      '*': Object.fromEntries(
        Object.entries(ENTRIES)
          .filter(([name]) => name !== '.')
          .map(([name, entry]) => [name.slice(2), [placesOf(COMMON_JS, entry).types]]),
      ),
    },
    peerDependencies,
    peerDependenciesMeta: Object.fromEntries(PEERS.map((name) => [name, { optional: true }])),
  };
  writeFileSync(join(target, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
  writeFileSync(join(target, 'README.md'), README);
  mkdirSync(join(target, 'docs'));
  for (const page of PAGES) {
    const text = readFileSync(join(root, 'docs', page), 'utf8');
    writeFileSync(join(target, 'docs', page), withoutLinksElsewhere(text));
  }
  copyFileSync(join(root, 'LICENSE'), join(target, 'LICENSE'));
}

/** Replaces links to pages that the package does not include with their text. */
function withoutLinksElsewhere(text: string): string {
  return text.replaceAll(
    /\[([^\]]*)\]\(([\w-]+\.md|\.\.\/)[^)]*\)/g,
    (link: string, label: string, page: string) => (PAGES.includes(page) ? link : label),
  );
}

/** Typed arrays have no type parameter before TypeScript 5.7, and the public types need none. */
function forOlderCompilers(types: string): string {
  return types.replaceAll(/\b(\w+Array)<ArrayBuffer(?:Like)?>/g, '$1');
}

function placesOf(
  folder: string,
  entry: string,
): { readonly types: string; readonly default: string } {
  return { types: `./${folder}/${entry}.d.ts`, default: `./${folder}/${entry}.js` };
}

async function buildNode(dist: string, folder: string): Promise<void> {
  const { build } = await import('vite');
  await build({
    root: dist,
    configFile: false,
    logLevel: 'warn',
    ssr: { noExternal: true },
    build: {
      ssr: join(dist, NODE.from),
      outDir: folder,
      emptyOutDir: false,
      copyPublicDir: false,
      minify: true,
      target: 'node20',
      rolldownOptions: {
        output: { entryFileNames: NODE.to, codeSplitting: false },
        checks: { bundlerTimings: false },
      },
    },
  });
}

async function buildCommonJs(dist: string, folder: string): Promise<void> {
  const { build } = await import('vite');
  await build({
    root: dist,
    configFile: false,
    logLevel: 'warn',
    ssr: { noExternal: true, external: PEERS },
    build: {
      ssr: true,
      outDir: folder,
      emptyOutDir: false,
      copyPublicDir: false,
      minify: false,
      target: 'node20',
      rolldownOptions: {
        input: Object.fromEntries(
          Object.values(ENTRIES).map((entry) => [entry, join(dist, `${entry}.js`)]),
        ),
        output: { format: 'cjs', entryFileNames: '[name].js', chunkFileNames: 'chunks/[name].js' },
        checks: { bundlerTimings: false },
      },
    },
  });
  writeFileSync(join(folder, 'package.json'), '{ "type": "commonjs" }\n');
}

const manifestSchema = z.object({
  version: z.string(),
  license: z.string(),
  engines: z.record(z.string(), z.string()),
  peerDependencies: z.record(z.string(), z.string()),
});

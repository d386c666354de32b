/**
 * Serves the console at `/`, as `npm run build` bundled it from `src/console`. The files are read
 * once and hold no secrets: all data comes from the admin API.
 *
 * The page may load only its own files and call only its own peer, and no site may frame it.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import type { FastifyInstance } from 'fastify';
import { CachectlError } from '../../model/index.ts';

const BUNDLE = join(import.meta.dirname, '../../console/bundle');

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

const POLICY = [
  "default-src 'none'",
  ...["script-src 'self'", "style-src 'self'", "img-src 'self'", "connect-src 'self'"],
  // Prevents names and keys from ever being interpreted as markup or code.
  ...["require-trusted-types-for 'script'", "trusted-types 'none'"],
  ...["base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'"],
].join('; ');

const HEADERS = {
  'content-security-policy': POLICY,
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

/** The directory of assets whose names contain a content hash. */
const ASSETS = 'console';

interface PageFile {
  readonly type: string;
  readonly body: Buffer;
  readonly tag: string;
  readonly caching: string;
}

/** Console routes need no token, because they serve only static files. */
export const isOfConsole = (route: string): boolean =>
  route === '/' || route.startsWith(`/${ASSETS}/`);

export function serveConsole(server: FastifyInstance): void {
  const files = readFiles();
  for (const [path, { type, body, tag, caching }] of files) {
    server.get(path, async (request, reply) => {
      void reply.headers({ ...HEADERS, etag: tag, 'cache-control': caching });
      if (request.headers['if-none-match'] === tag) return reply.code(304).send();
      return reply.type(type).send(body);
    });
  }
  // A page of another build may ask for files that this one lacks.
  server.get(`/${ASSETS}/*`, async ({ url }) => {
    throw new CachectlError('ERR_CACHECTL_NOT_FOUND', `no path ${url}`);
  });
  if (files.size > 0) return;
  server.get('/', async () => {
    const hint = 'Build it with: npm run build:console. Then restart the peer.';
    throw new CachectlError('ERR_CACHECTL_NOT_FOUND', 'this checkout has no console', { hint });
  });
}

/** The console's files by path; none if it was not built. */
function readFiles(): ReadonlyMap<string, PageFile> {
  const files = new Map<string, PageFile>();
  if (!existsSync(join(BUNDLE, 'index.html'))) return files;
  const read = (path: string, name: string, caching: string) => {
    const body = readFileSync(join(BUNDLE, name));
    const tag = `"${createHash('sha256').update(body).digest('base64url')}"`;
    files.set(path, { type: TYPES[extname(name)], body, tag, caching });
  };
  read('/', 'index.html', 'no-cache');
  for (const name of readdirSync(join(BUNDLE, ASSETS))) {
    read(`/${ASSETS}/${name}`, join(ASSETS, name), 'public, max-age=31536000, immutable');
  }
  return files;
}

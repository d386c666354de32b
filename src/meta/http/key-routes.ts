/**
 * The routes of the console's key browser. They are not part of the admin API.
 *
 * A token only admits the caller to these routes. Keys are read from the nodes with the tenant's
 * login in the request, so its ACL rules and quotas apply, and this peer keeps neither the login
 * nor the data.
 */
import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import { CachectlError } from '../../model/index.ts';

const login = { login: z.string().min(1).max(200), secret: z.string().min(1).max(512) };
/** The page cursor; empty for the first page. */
const cursor = z.string().max(200).default('');

const listSchema = z.strictObject({ ...login, pattern: z.string().min(1).max(1000), cursor });
const valueSchema = z.strictObject({ ...login, node: z.string().max(63), id: z.base64(), cursor });

export type KeyListRequest = z.infer<typeof listSchema>;
export type ValueRequest = z.infer<typeof valueSchema>;

export interface ListedKey {
  /** Its bytes in base64. */
  readonly id: string;
  readonly name: string;
  readonly node: string;
  /** Null if the login lacks permission. `ttlMs` is -1 for a key without an expiry. */
  readonly type: string | null;
  readonly ttlMs: number | null;
  readonly bytes: number | null;
}

export interface Page<Item> {
  readonly items: readonly Item[];
  /** The cursor of the next page; null after the last. */
  readonly next: string | null;
}

/** A field, index, score or entry id, and what it holds. */
export type ValueRow = readonly [label: string, text: string];

export interface KeyBrowser {
  list(request: KeyListRequest): Promise<Page<ListedKey>>;
  value(request: ValueRequest): Promise<Page<ValueRow>>;
}

export function serveKeys(server: FastifyInstance, browser: KeyBrowser): void {
  const route = <T>(path: string, schema: z.ZodType<T>, read: (request: T) => Promise<object>) =>
    server.post(`/v1/browser/${path}`, async ({ body }, reply) => {
      const { data, error, success } = schema.safeParse(body);
      if (!success) throw new CachectlError('ERR_CACHECTL_VALUE', z.prettifyError(error));
      return reply.header('cache-control', 'no-store').send(await read(data));
    });
  route('keys', listSchema, async (request) => browser.list(request));
  route('value', valueSchema, async (request) => browser.value(request));
}

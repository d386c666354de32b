/** Streams changes of records as server-sent events, from this peer's local state. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { asRevision, CachectlError, METADATA_KEYS, type Revision } from '../../model/index.ts';
import { withoutSecrets } from '../admin/redaction.ts';
import type { MetadataStore, WatchEvent } from '../store/index.ts';

/** A client with this much unread data is disconnected. It can resume from its last event. */
const UNREAD_BYTES_MAX = 8 * 1024 * 1024;
/** HTTP proxies close idle connections. */
const KEEP_ALIVE_MS = 15_000;

/** How soon an idle stream ends after its token was deleted or has expired. */
const RECHECK_MS = 250;

const HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store',
  'x-accel-buffering': 'no',
};

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` */
export function headOfChanges(
  store: MetadataStore,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  startOf(store, request);
  return reply.headers(HEADERS).send();
}

/**
 * @param isAuthorized asked before each change is sent: the stream ends once it returns false
 * @throws {CachectlError} `ERR_CACHECTL_VALUE`
 */
export function streamChanges(
  store: MetadataStore,
  request: FastifyRequest,
  reply: FastifyReply,
  isAuthorized: () => boolean,
): void {
  const { prefix, from } = startOf(store, request);
  reply.hijack();
  const { raw } = reply;
  // The client may disconnect during a write.
  raw.on('error', () => raw.destroy());
  raw.writeHead(200, HEADERS);
  const write = (text: string) => {
    raw.write(text);
    if (raw.writableLength > UNREAD_BYTES_MAX) raw.destroy();
  };
  // An id without data is not an event, but sets the point from which a client resumes.
  write(`: changes after revision ${from}\nid: ${from}\n\n`);
  const watch = store.watch(prefix, from, {
    onEvents: (_revision, events) => {
      if (endIfUnauthorized()) return;
      write(events.map((event, index) => eventText(event, events[index + 1])).join(''));
    },
    onCompacted: (compactRevision) => {
      stop();
      // A client that reloads now has everything up to this revision, and can resume from it.
      const { revision } = store.view();
      raw.end(
        `id: ${revision}\nevent: compacted\ndata: ${JSON.stringify({ compactRevision })}\n\n`,
      );
    },
  });
  const keepAlive = setInterval(() => write(': still here\n\n'), KEEP_ALIVE_MS);
  const endIfUnauthorized = (): boolean => {
    if (isAuthorized()) return false;
    stop();
    raw.end();
    return true;
  };
  const recheck = setInterval(endIfUnauthorized, RECHECK_MS);
  const stop = () => {
    clearInterval(recheck);
    clearInterval(keepAlive);
    watch.cancel();
  };
  // Not the only call of `stop`: a pipelined response can end long before it closes.
  raw.on('close', stop);
}

function startOf(
  store: MetadataStore,
  { query, headers }: FastifyRequest,
): { prefix: string; from: Revision } {
  const fields = new Map<string, string>();
  const given: ReadonlyArray<[string, unknown]> = Object.entries(query ?? {});
  for (const [name, value] of given) {
    if ((name !== 'prefix' && name !== 'from') || typeof value !== 'string') {
      const message = `the query takes prefix and from, each once, and not ${name}`;
      throw new CachectlError('ERR_CACHECTL_VALUE', message);
    }
    fields.set(name, value);
  }
  const prefix = fields.get('prefix') ?? '';
  const { 'last-event-id': last } = headers;
  const text = typeof last === 'string' ? last : fields.get('from');
  if (text === undefined) return { prefix, from: store.view().revision };
  if (/^\d{1,15}$/.test(text)) return { prefix, from: asRevision(Number(text)) };
  throw new CachectlError('ERR_CACHECTL_VALUE', `from is '${text}', which is not a revision`);
}

/**
 * Only the last event of a revision carries the id, so a client never resumes in the middle of one.
 */
function eventText(event: WatchEvent, next: WatchEvent | undefined): string {
  const { kind, key, modRevision: revision } = event;
  const value = kind === 'put' ? { value: shown(key, withoutSecrets(key, event.value)) } : {};
  const id = next?.modRevision === revision ? '' : `id: ${revision}\n`;
  return `${id}event: ${kind}\ndata: ${JSON.stringify({ revision, kind, key, ...value })}\n\n`;
}

/** A node's ports have the names that `node.list` gives them. */
function shown(key: string, value: unknown): unknown {
  const isNode = key.startsWith(METADATA_KEYS.nodes) && typeof value === 'object' && value !== null;
  if (!isNode || !('httpPort' in value)) return value;
  const { httpPort: replicaPort, ...record } = value;
  return { ...record, replicaPort };
}

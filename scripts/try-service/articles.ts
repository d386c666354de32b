/** A database of articles with adjustable latency and failures, which records its reads. */
import { createServer, type IncomingMessage } from 'node:http';
import { once } from 'node:events';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';

const articleSchema = z.object({ text: z.string(), version: z.number() });
type Article = z.infer<typeof articleSchema>;

interface Query {
  readonly id: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly hasFailed: boolean;
}

export class Articles implements AsyncDisposable {
  latencyMs = 5;
  /** Share of requests that fail. */
  failures = 0;
  url = '';
  readonly #articles = new Map<string, Article | undefined>();
  readonly #queries: Query[] = [];
  readonly #server = createServer((request, response) => {
    void this.#answer(request).then((answer) => {
      response.writeHead(answer === undefined ? 500 : 200).end(JSON.stringify(answer));
    });
  });

  static async start(count: number): Promise<Articles> {
    const articles = new Articles();
    for (let id = 1; id <= count; id++) {
      articles.#articles.set(`${id}`, { text: 'first', version: 1 });
    }
    articles.#server.listen(0, '127.0.0.1');
    await once(articles.#server, 'listening');
    const address = articles.#server.address();
    articles.url = `http://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`;
    return articles;
  }

  /** The reads of this article that overlap the interval. */
  queries(id: string, fromMs: number, toMs: number): readonly Query[] {
    return this.#queries.filter((one) => one.id === id && one.toMs >= fromMs && one.fromMs <= toMs);
  }

  get count(): number {
    return this.#queries.length;
  }

  /** Undefined for an injected failure. */
  async #answer(request: IncomingMessage): Promise<object | undefined> {
    const id = (request.url ?? '').slice(1);
    const fromMs = performance.now();
    const isRead = request.method === 'GET';
    const body = isRead ? undefined : await json(request);
    const hasFailed = Math.random() < this.failures;
    await sleep(this.latencyMs * (0.5 + Math.random()));
    const answer = { article: this.#articles.get(id) };
    if (!isRead && !hasFailed) {
      const { article } = z.object({ article: articleSchema.optional() }).parse(body);
      this.#articles.set(id, article);
    }
    if (isRead) this.#queries.push({ id, fromMs, toMs: performance.now(), hasFailed });
    return hasFailed ? undefined : answer;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
    await once(this.#server, 'close');
  }
}

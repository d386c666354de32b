/**
 * Selects among the members of an HTTP store. Calls go to the member that answered last. After a
 * timeout, which may mean a partition, or a rate limit, the next call goes to another member.
 */
import type { Address, ClientRuntime, Done } from '../../base/runtime/index.ts';
import { HttpClient, type HttpRequest, type HttpResponse } from './http-client.ts';

/** While no member answers in time, timeouts double, up to this factor. */
const SLOWNESS_MAX = 8;
const QUOTED_MAX = 200;
export const TOO_MANY_REQUESTS = 429;

export class HttpMembers {
  readonly all: readonly HttpClient[];
  #current = 0;
  #slowness = 1;

  constructor(runtime: Pick<ClientRuntime, 'network' | 'timers'>, addresses: readonly Address[]) {
    this.all = addresses.map((address) => new HttpClient(runtime, address));
  }

  call(request: HttpRequest, timeoutMs: number, done: Done<HttpResponse>): void {
    const asked = this.#current;
    this.all[asked].call(request, timeoutMs * this.#slowness, (error, response) => {
      const isWell =
        error === undefined && response.status < 500 && response.status !== TOO_MANY_REQUESTS;
      if (isWell) this.#slowness = Math.max(1, this.#slowness / 2);
      else if (asked === this.#current) {
        this.#current = (asked + 1) % this.all.length;
        if (this.#current === 0) this.#slowness = Math.min(this.#slowness * 2, SLOWNESS_MAX);
      }
      done(error, response);
    });
  }

  close(): void {
    for (const member of this.all) member.close();
  }
}

/** An unexpected response, on one line for a message. */
export function quoteResponse({ status, body }: HttpResponse): string {
  const text = body.replaceAll(/[^!-~]+/g, ' ').trim();
  return `HTTP ${status} ${text.slice(0, QUOTED_MAX)}`.trim();
}

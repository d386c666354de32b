/** Asks Redis Sentinel for the address of a primary. It learns the other Sentinels, so any of them can fail. */
import { CachectlError, formatAddress } from '../../../model/index.ts';
import { ReplyError, replyText, type Reply } from '../../../base/resp/index.ts';
import type { Address } from '../../../base/runtime/index.ts';
import { infoOf, modeOf } from './info.ts';
import { itemsOf, ServerLink, type Request } from './link.ts';
import { Login } from './login.ts';
import type { Endpoint } from './server.ts';

/** A field of a reply that alternates names and values. */
function fieldOf(reply: Reply, name: string): string {
  const items = itemsOf(reply).map((item) => replyText(item) ?? '');
  return items.find((_, at) => at % 2 === 1 && items[at - 1] === name) ?? '';
}

export class Sentinel implements Disposable {
  readonly #endpoint: Endpoint;
  readonly #login: Login;
  /** The first is the one in use. */
  #addresses: readonly Address[];
  #link: ServerLink | undefined;
  #name = '';

  private constructor(endpoint: Endpoint, seed: Address) {
    const { username, password, sentinelPassword } = endpoint;
    this.#endpoint = endpoint;
    this.#addresses = [seed];
    this.#login =
      sentinelPassword === undefined
        ? new Login(username, password)
        : new Login(undefined, sentinelPassword);
  }

  /** Undefined if the address is not that of a Sentinel, or refuses the login. */
  static async open(endpoint: Endpoint, seed: Address): Promise<Sentinel | undefined> {
    using stack = new DisposableStack();
    const sentinel = stack.use(new Sentinel(endpoint, seed));
    if (modeOf(infoOf(await sentinel.#ask('INFO'))) !== 'sentinel') return undefined;
    sentinel.#name = endpoint.sentinelPrimary ?? (await sentinel.#onlyName());
    const others = itemsOf(await sentinel.#ask('SENTINEL', 'SENTINELS', sentinel.#name));
    sentinel.#addresses = [
      seed,
      ...others.map((it) => ({ host: fieldOf(it, 'ip'), port: Number(fieldOf(it, 'port')) })),
    ];
    stack.move();
    return sentinel;
  }

  /** The primary's address, or an error if no Sentinel reports it. */
  async primary(): Promise<Address | ReplyError> {
    let reply: Reply = null;
    for (let left = this.#addresses.length; left > 0; left--) {
      reply = await this.#ask('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', this.#name);
      const [host, port] = itemsOf(reply).map((item) => replyText(item));
      if (host !== undefined && port !== undefined) return { host, port: Number(port) };
      this[Symbol.dispose]();
      this.#addresses = [...this.#addresses.slice(1), this.#addresses[0]];
    }
    if (reply instanceof ReplyError) return reply;
    return new ReplyError(`ERR the Sentinel monitors no primary named '${this.#name}'`);
  }

  [Symbol.dispose](): void {
    this.#link?.close();
  }

  async #onlyName(): Promise<string> {
    const reply = await this.#ask('SENTINEL', 'MASTERS');
    const names = itemsOf(reply).map((primary) => fieldOf(primary, 'name'));
    if (names.length === 1) return names[0];
    const found =
      reply instanceof ReplyError
        ? `does not list its primaries: ${reply.text}`
        : `monitors ${names.toSorted().join(', ') || 'no primary'}`;
    const message = `${formatAddress(this.#addresses[0])} is a Sentinel that ${found}`;
    throw new CachectlError('ERR_CACHECTL_USAGE', message, {
      hint: 'Name the primary with --sentinel-primary, or use its own address.',
    });
  }

  async #ask(...request: Request): Promise<Reply> {
    if (this.#link === undefined || this.#link.failure !== undefined) {
      const { runtime, timeoutMs } = this.#endpoint;
      this.#link = new ServerLink(runtime, this.#addresses[0], timeoutMs);
      // A Sentinel often has no password where its primary has one, and then answers anyway.
      await this.#login.run(this.#link);
    }
    return this.#link.ask(...request);
  }
}

/** One call of a loader, with its timeout and its overrides of the cache settings. */
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import { withResolvers } from '../promises.ts';
import { type Duration, readDuration } from '../values.ts';
import type { FillOptions, FillSettings, LoadContext, PlatformSignal } from './read-options.ts';

export interface Loaded {
  /** Undefined if the source has no value. */
  readonly value: unknown;
  /** The caller's settings, with the loader's overrides. */
  readonly settings: FillSettings;
  /** Whether the value is returned without being cached. */
  readonly isSkipped: boolean;
}

export class Load {
  readonly #controller = new AbortController();
  readonly #givenUp = withResolvers<never>();
  readonly #key: string;
  readonly #previous: unknown;
  #settings: FillSettings;
  #isSkipped = false;

  /** @param previous the cached value, which is passed to the loader */
  constructor(key: string, settings: FillSettings, previous: unknown) {
    this.#key = key;
    this.#settings = settings;
    this.#previous = previous;
    // It may be rejected before it is awaited.
    this.#givenUp.promise.catch(() => {});
  }

  /** @throws what the loader throws, or `ERR_CACHECTL_TIMEOUT` */
  async run(timers: ClientRuntime['timers'], load: FillOptions<unknown>['load']): Promise<Loaded> {
    const { loadTimeoutMs } = this.#settings;
    const timer = timers.after(loadTimeoutMs, () => {
      const message = `loading '${this.#key}' took longer than ${loadTimeoutMs} ms`;
      this.abort(new CachectlError('ERR_CACHECTL_TIMEOUT', message));
    });
    try {
      const value = await Promise.race([this.#givenUp.promise, callLoader(load, this.#context())]);
      return { value, settings: this.#settings, isSkipped: this.#isSkipped };
    } finally {
      timer.cancel();
    }
  }

  abort(error: CachectlError): void {
    this.#controller.abort(error);
    this.#givenUp.reject(error);
  }

  #context(): LoadContext {
    const signal: PlatformSignal = this.#controller.signal;
    return {
      key: this.#key,
      signal,
      previous: this.#previous,
      keepFor: (ttl: Duration, grace?: Duration) => {
        const ttlMs = readDuration('keepFor', ttl);
        const graceMs = grace === undefined ? this.#settings.graceMs : readGrace(grace);
        this.#settings = { ...this.#settings, ttlMs, graceMs, negativeTtlMs: ttlMs };
      },
      skip: () => {
        this.#isSkipped = true;
      },
    };
  }
}

function readGrace(grace: Duration): number {
  return grace === 0 ? 0 : readDuration('grace', grace);
}

/** A loader may throw or return synchronously. */
async function callLoader(load: FillOptions<unknown>['load'], context: LoadContext) {
  return load(context);
}

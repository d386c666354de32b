/** The rows of the origin. The scenario's model of the origin decides when each call takes effect. */
import { inspect } from 'node:util';
import type { Origin } from '../../worlds/sdk/index.ts';
import type { History } from './history.ts';
import type { Sandbox } from './sandbox/sandbox.ts';
import type { OriginView, SimulatedOrigin } from './types.ts';

export interface DatabaseHost {
  readonly origin: Origin;
  readonly history: History;
  /** Runs a transaction, which may be the user's code, and then checks the invariants. */
  transact(change: () => void): void;
}

type Outcome<T> = { readonly value: T } | { readonly error: unknown };

const show = (row: unknown): string =>
  inspect(row, { breakLength: Infinity, compact: true, maxArrayLength: 20, maxStringLength: 200 });

export class Database {
  readonly view: OriginView = {
    peek: (key) => structuredClone(this.#rows.get(key)),
    rows: () => structuredClone(this.#rows),
  };
  readonly #host: DatabaseHost;
  readonly #rows: Map<string, unknown>;

  constructor(host: DatabaseHost, rows: Readonly<Record<string, unknown>>) {
    this.#host = host;
    this.#rows = new Map(Object.entries(structuredClone(rows)));
  }

  clientOf(sandbox: Sandbox): SimulatedOrigin {
    const { peek } = this.view;
    const rows = this.#rows;
    return {
      ...this.view,
      get: (key) => this.#call(sandbox, `get ${key}`, key, () => peek(key)),
      set: async (key, row) => {
        const copy = structuredClone(row);
        await this.#call(sandbox, `set ${key} ${show(copy)}`, key, () => void rows.set(key, copy));
      },
      delete: (key) => this.#call(sandbox, `delete ${key}`, key, () => void rows.delete(key)),
      update: (key, change) =>
        this.#call(sandbox, `update ${key}`, key, () => {
          const row = change(peek(key));
          if (row instanceof Promise)
            throw new TypeError('the function of origin.update must be synchronous');
          rows.set(key, structuredClone(row));
          return row;
        }),
    };
  }

  async #call<T>(sandbox: Sandbox, request: string, key: string, execute: () => T): Promise<T> {
    const { origin, history } = this.#host;
    if (!sandbox.admit()) return new Promise(() => {});
    const isRead = request.startsWith('get');
    const record = (text: string): void =>
      history.answer(history.add(sandbox.name, 'origin', request, [key]), text);
    let outcome: Outcome<T> | undefined;
    await origin.request(sandbox.process, {
      execute: () =>
        this.#host.transact(() => {
          try {
            const value = execute();
            outcome = { value };
            record(value !== undefined ? show(value) : isRead ? '(nil)' : 'OK');
          } catch (error) {
            outcome = { error };
            record(`(rolled back) ${String(error)}`);
          }
        }),
      ended: (hasFailed) => (hasFailed ? record('(error) the origin has failed') : undefined),
    });
    if (outcome !== undefined && 'value' in outcome) return outcome.value;
    throw outcome?.error;
  }
}

/** The shared state of a simulated etcd, with only the operations that cachectl uses. */
import { z } from 'zod';

const compareSchema = z.object({ key: z.string(), mod_revision: z.string() });
const changeSchema = z.union([
  z.object({ request_put: z.object({ key: z.string(), value: z.string().default('') }) }),
  z.object({ request_delete_range: z.object({ key: z.string() }) }),
]);
export const transactionSchema = z.object({
  compare: z.array(compareSchema).default([]),
  success: z.array(changeSchema).default([]),
});

type Transaction = z.infer<typeof transactionSchema>;

interface Stored {
  readonly value: string;
  readonly revision: number;
}

/** A response of the JSON gateway. */
export interface EtcdAnswer {
  readonly status: number;
  readonly body: object;
}

export class EtcdData {
  /** If set, writes fail with the real etcd's error for this condition. */
  refusal: 'full' | 'forbidden' | undefined;
  version = '3.4.23';
  #revision = 1;
  #values = new Map<string, Stored>();

  range(key: string): EtcdAnswer {
    const found = this.#values.get(key);
    const kvs = found && [{ key, value: found.value, mod_revision: String(found.revision) }];
    return { status: 200, body: { header: this.#header, ...(kvs === undefined ? {} : { kvs }) } };
  }

  transact({ compare, success }: Transaction): EtcdAnswer {
    if (this.refusal === 'full') return fault(429, 8, 'etcdserver: mvcc: database space exceeded');
    if (this.refusal === 'forbidden') return fault(403, 7, 'etcdserver: permission denied');
    const holds = compare.every(
      ({ key, mod_revision }) => String(this.#values.get(key)?.revision ?? 0) === mod_revision,
    );
    if (!holds) return { status: 200, body: { header: this.#header } };
    this.#revision++;
    for (const change of success) {
      if ('request_put' in change) {
        const { key, value } = change.request_put;
        this.#values.set(key, { value, revision: this.#revision });
      } else this.#values.delete(change.request_delete_range.key);
    }
    return { status: 200, body: { header: this.#header, succeeded: true } };
  }

  clear(): void {
    this.#values.clear();
  }

  /** Takes a backup, and returns a function that restores it. */
  save(): () => void {
    const values = new Map(this.#values);
    const revision = this.#revision;
    return () => {
      this.#values = new Map(values);
      this.#revision = revision;
    };
  }

  get #header(): { readonly revision: string } {
    return { revision: String(this.#revision) };
  }
}

function fault(status: number, code: number, message: string): EtcdAnswer {
  return { status, body: { error: message, message, code } };
}

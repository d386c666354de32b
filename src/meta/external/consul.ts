/**
 * Consul's key/value store as an external store: consistent reads, and writes by transaction.
 * https://developer.hashicorp.com/consul/api-docs/txn
 *
 * A key's version is its `ModifyIndex`. Consul keeps that index if a key is set to the value it
 * has, so each write deletes the key first, in the same transaction.
 */
import { z } from 'zod';
import { formatAddress } from '../../model/index.ts';
import {
  SystemError,
  type Address,
  type ClientRuntime,
  type Done,
} from '../../base/runtime/index.ts';
import type { ExternalStore, ExternalWrite, StoredValue, WriteOutcome } from './external-store.ts';
import type { HttpResponse } from './http-client.ts';
import { HttpMembers, quoteResponse, TOO_MANY_REQUESTS } from './http-members.ts';

export interface ConsulOptions {
  readonly members: readonly Address[];
  readonly prefix: string;
  /** The password is an ACL token. */
  readonly user?: { readonly password: string } | undefined;
}

const READ_MS = 200;
const WRITE_MS = 1000;
/** Pause before a rate-limited request is sent again. */
const LIMITED_PAUSE_MS = 50;

const STATUS = { ok: 200, forbidden: 403, absent: 404, rolledBack: 409, tooLarge: 413 };
const CONFLICT: WriteOutcome = { kind: 'conflict' };

const entrySchema = z.object({ ModifyIndex: z.int(), Value: z.string().nullish() });
const readSchema = z.tuple([entrySchema]);
const committedSchema = z.object({ Results: z.array(z.object({ KV: entrySchema })).nullable() });
const rolledBackSchema = z.object({
  Errors: z.array(z.object({ OpIndex: z.int(), What: z.string() })).min(1),
});

export class ConsulStore implements ExternalStore {
  readonly place: string;
  readonly #timers: ClientRuntime['timers'];
  readonly #prefix: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #members: HttpMembers;
  #isClosed = false;

  constructor(runtime: Pick<ClientRuntime, 'network' | 'timers'>, options: ConsulOptions) {
    const { members, prefix, user } = options;
    this.place = `consul://${members.map((member) => formatAddress(member)).join()}/${prefix}`;
    this.#timers = runtime.timers;
    this.#prefix = prefix;
    this.#headers = user === undefined ? {} : { 'x-consul-token': user.password };
    this.#members = new HttpMembers(runtime, members);
  }

  /** No release is known to lose data, and reading the version would need more permissions. */
  examine(done: (fault: string | undefined) => void): void {
    this.#timers.defer(() => done(undefined));
  }

  read(key: string, done: Done<StoredValue | undefined>): void {
    // Often there is only the local agent. The last attempt has more time.
    this.#readFrom(this.#members.all.length + 1, key, done);
  }

  write({ key, bytes, expected, demands }: ExternalWrite, done: Done<WriteOutcome>): void {
    const operation = (Verb: string, name: string, more = {}) => ({
      KV: { Verb, Key: `${this.#prefix}/${name}`, ...more },
    });
    const versions = typeof expected === 'object' ? [{ key, ...expected }, ...demands] : demands;
    const checks = [
      ...(expected === 'absent' ? [operation('check-not-exists', key)] : []),
      ...versions.map((one) => operation('check-index', one.key, { Index: Number(one.version) })),
    ];
    const value = bytes && { Value: Buffer.from(bytes).toString('base64') };
    const changes = [operation('delete', key), ...(value ? [operation('set', key, value)] : [])];
    const body = JSON.stringify([...checks, ...changes]);
    const request = { method: 'PUT', path: '/v1/txn', headers: this.#headers, body } as const;
    const send = (attemptsLeft: number): void => {
      this.#members.call(request, WRITE_MS, (error, response) => {
        // Only a rate-limited write is known not to have been executed.
        if (response.status === TOO_MANY_REQUESTS && attemptsLeft > 1) {
          this.#afterPause(
            () => send(attemptsLeft - 1),
            (closed) => done(closed, CONFLICT),
          );
          return;
        }
        const outcome = error ?? outcomeOf(response, checks.length, value === undefined);
        if (outcome instanceof SystemError) done(outcome, CONFLICT);
        else done(undefined, outcome);
      });
    };
    send(this.#members.all.length + 1);
  }

  close(): void {
    this.#isClosed = true;
    this.#members.close();
  }

  #afterPause(retry: () => void, onClosed: (error: SystemError) => void): void {
    this.#timers.after(LIMITED_PAUSE_MS, () => {
      if (this.#isClosed) onClosed(new SystemError('ECANCELED', 'the store is closed'));
      else retry();
    });
  }

  #readFrom(attemptsLeft: number, key: string, done: Done<StoredValue | undefined>): void {
    const path = `/v1/kv/${this.#prefix}/${key}?consistent`;
    const request = { method: 'GET', path, headers: this.#headers, body: '' } as const;
    this.#members.call(request, READ_MS, (error, response) => {
      const [entry] = bodyOf(response, STATUS.ok, readSchema) ?? [];
      if (entry !== undefined) {
        const bytes = Buffer.from(entry.Value ?? '', 'base64');
        done(undefined, { bytes, version: String(entry.ModifyIndex) });
      } else if (response.status === STATUS.absent && response.body === '') {
        done(undefined, undefined);
      } else if (attemptsLeft > 1 && error?.code !== 'ECANCELED') {
        const retry = (): void => this.#readFrom(attemptsLeft - 1, key, done);
        if (response.status !== TOO_MANY_REQUESTS) retry();
        else this.#afterPause(retry, (closed) => done(closed, undefined));
      } else done(error ?? errorOf(response), undefined);
    });
  }
}

/** @param checks how many of the transaction's operations, from the first, only compare */
function outcomeOf(
  response: HttpResponse,
  checks: number,
  isDeletion: boolean,
): WriteOutcome | SystemError {
  const results = bodyOf(response, STATUS.ok, committedSchema)?.Results;
  if (isDeletion && results !== undefined) return { kind: 'written', version: '0' };
  const written = results?.at(-1)?.KV;
  if (written !== undefined) return { kind: 'written', version: String(written.ModifyIndex) };
  const errors = bodyOf(response, STATUS.rolledBack, rolledBackSchema)?.Errors;
  const isDenied = errors?.some(({ What }) => /permission denied/i.test(What)) === true;
  if (isDenied || response.status === STATUS.forbidden) {
    const message = `permission denied: the ACL token needs write access to the prefix`;
    return { kind: 'refused', reason: 'forbidden', message };
  }
  if (response.status === STATUS.tooLarge) {
    const message = 'the request is too large: raise txn_max_req_len and kv_max_value_size';
    return { kind: 'refused', reason: 'full', message };
  }
  return errors?.every(({ OpIndex }) => OpIndex < checks) ? CONFLICT : errorOf(response);
}

function errorOf(response: HttpResponse): SystemError {
  const code = response.status === STATUS.forbidden ? 'EACCES' : 'EIO';
  return new SystemError(code, `Consul returned ${quoteResponse(response)}`);
}

/** The parsed body; undefined unless the response matches the status and the schema. */
function bodyOf<T>(response: HttpResponse, status: number, schema: z.ZodType<T>): T | undefined {
  if (response.status !== status) return undefined;
  try {
    return schema.parse(JSON.parse(response.body));
  } catch {
    return undefined;
  }
}

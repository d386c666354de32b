/**
 * etcd as an external store, through its JSON gateway (`/v3/…`): keys and values are base64, 64-bit
 * numbers are strings, and zero values are omitted. A failed read is retried at the next member.
 * https://etcd.io/docs/v3.5/dev-guide/api_grpc_gateway/
 */
import { z } from 'zod';
import { formatAddress } from '../../model/index.ts';
import {
  SystemError,
  type Address,
  type Done,
  type ClientRuntime,
} from '../../base/runtime/index.ts';
import type { ExternalStore, ExternalWrite, StoredValue, WriteOutcome } from './external-store.ts';
import { faultOfVersion } from './versions.ts';
import type { HttpResponse } from './http-client.ts';
import { HttpMembers, quoteResponse } from './http-members.ts';

export interface EtcdOptions {
  readonly members: readonly Address[];
  /** Prepended to each key. */
  readonly prefix: string;
  readonly user?: { readonly name: string; readonly password: string } | undefined;
}

/** A healthy member answers far sooner, and heartbeat replies wait for some reads. */
const READ_MS = 200;
const WRITE_MS = 1000;
/** etcd's password check is slow by design. */
const AUTHENTICATE_MS = 3000;
/** Short, because nodes may be waiting. A member that does not answer in time is accepted. */
const EXAMINE_MS = 200;

/** gRPC status codes for rejected requests. */
const INVALID_ARGUMENT = 3;
const PERMISSION_DENIED = 7;
const RESOURCE_EXHAUSTED = 8;
const UNAUTHENTICATED = 16;

const number = z.string().default('0');
const rangeSchema = z.object({
  kvs: z.array(z.object({ mod_revision: number, value: z.string().default('') })).default([]),
});
const transactionSchema = z.object({
  succeeded: z.boolean().default(false),
  header: z.object({ revision: number }),
});
const versionSchema = z.object({ etcdserver: z.string() });
const tokenSchema = z.object({ token: z.string() });
const errorSchema = z.object({
  code: z.int().default(0),
  message: z.string().optional(),
  error: z.string().optional(),
});

interface Fault {
  readonly kind: 'fault';
  readonly code: number;
  readonly message: string;
}

type Answer = { readonly kind: 'answer'; readonly body: unknown } | Fault;

export class EtcdStore implements ExternalStore {
  readonly place: string;
  readonly #options: EtcdOptions;
  readonly #members: HttpMembers;
  /** The auth token. Undefined if one must be fetched; empty if etcd's authentication is off. */
  #token: string | undefined;
  /** Calls waiting for a token. */
  #waiting: Array<(error: SystemError | undefined, refusal: Answer | undefined) => void> = [];

  constructor(runtime: Pick<ClientRuntime, 'network' | 'timers'>, options: EtcdOptions) {
    const { members, prefix } = options;
    this.place = `etcd://${members.map((member) => formatAddress(member)).join()}/${prefix}`;
    this.#options = options;
    this.#members = new HttpMembers(runtime, members);
  }

  /** Checks every member's version, because one outdated member is enough to lose data. */
  examine(done: (fault: string | undefined) => void): void {
    const faults: Array<string | undefined> = [];
    const request = { method: 'GET', path: '/version', headers: {}, body: '' } as const;
    for (const member of this.#members.all) {
      member.call(request, EXAMINE_MS, (_error, response) => {
        const answer = answerOf(response);
        const { data } = versionSchema.safeParse(
          answer.kind === 'answer' ? answer.body : undefined,
        );
        faults.push(data && faultOfVersion('etcd', data.etcdserver));
        if (faults.length === this.#members.all.length)
          done(faults.find((fault) => fault !== undefined));
      });
    }
  }

  read(key: string, done: Done<StoredValue | undefined>): void {
    this.#readFrom(this.#members.all.length, key, done);
  }

  write({ key, bytes, expected, demands }: ExternalWrite, done: Done<WriteOutcome>): void {
    const name = this.#nameOf(key);
    const compare = [
      ...(expected === 'any'
        ? []
        : [isOfVersion(name, expected === 'absent' ? '0' : expected.version)]),
      ...demands.map((demand) => isOfVersion(this.#nameOf(demand.key), demand.version)),
    ];
    const change =
      bytes === undefined
        ? { request_delete_range: { key: name } }
        : { request_put: { key: name, value: Buffer.from(bytes).toString('base64') } };
    this.#ask('/v3/kv/txn', { compare, success: [change] }, WRITE_MS, (error, answer) => {
      if (error !== undefined) done(error, CONFLICT);
      else if (answer.kind === 'fault') this.#endWrite(answer, { key, bytes }, done);
      else {
        const { data } = transactionSchema.safeParse(answer.body);
        if (data === undefined) done(nonsense(), CONFLICT);
        else if (data.succeeded)
          done(undefined, { kind: 'written', version: data.header.revision });
        else done(undefined, CONFLICT);
      }
    });
  }

  close(): void {
    this.#members.close();
  }

  #readFrom(membersLeft: number, key: string, done: Done<StoredValue | undefined>): void {
    this.#ask('/v3/kv/range', { key: this.#nameOf(key) }, READ_MS, (error, answer) => {
      const { data } =
        error === undefined && answer.kind === 'answer'
          ? rangeSchema.safeParse(answer.body)
          : { data: undefined };
      if (data !== undefined) {
        const [found] = data.kvs;
        const value = found && {
          bytes: Buffer.from(found.value, 'base64'),
          version: found.mod_revision,
        };
        done(undefined, value);
      } else if (membersLeft > 1) this.#readFrom(membersLeft - 1, key, done);
      else {
        done(error ?? (answer.kind === 'fault' ? errorOf(answer) : nonsense()), undefined);
      }
    });
  }

  #endWrite(
    { code, message }: Fault,
    { key, bytes }: Pick<ExternalWrite, 'key' | 'bytes'>,
    done: Done<WriteOutcome>,
  ): void {
    if (code === RESOURCE_EXHAUSTED) {
      // etcd can return this error after applying the change, so read the key to find out.
      this.read(key, (error, value) => {
        const isMade =
          bytes === undefined
            ? value === undefined
            : value !== undefined && Buffer.compare(value.bytes, bytes) === 0;
        if (error !== undefined) done(error, CONFLICT);
        else if (isMade) done(undefined, { kind: 'written', version: value?.version ?? '0' });
        else
          done(undefined, {
            kind: 'refused',
            reason: 'full',
            message: `${message}${wayOut(message)}`,
          });
      });
    } else if (isForbidden(code)) {
      done(undefined, { kind: 'refused', reason: 'forbidden', message });
    } else done(new SystemError('EIO', message), CONFLICT);
  }

  /**
   * Sends a request to the member that answered last, and renews the auth token if it has expired.
   */
  #ask(path: string, body: object, timeoutMs: number, done: Done<Answer>, mayRenew = true): void {
    const { user } = this.#options;
    if (user !== undefined && this.#token === undefined) {
      this.#waiting.push((error, refusal) => {
        if (refusal === undefined) this.#ask(path, body, timeoutMs, done, mayRenew);
        else done(error, refusal);
      });
      if (this.#waiting.length === 1) this.#authenticate(user);
      return;
    }
    const used = this.#token;
    this.#post(path, body, timeoutMs, (error, answer) => {
      const isExpired = user !== undefined && answer.kind === 'fault' && isOfToken(answer);
      // A concurrent call may have replaced it already.
      if (isExpired && this.#token === used) this.#token = undefined;
      if (isExpired && mayRenew) this.#ask(path, body, timeoutMs, done, false);
      else done(error, answer);
    });
  }

  #authenticate(user: NonNullable<EtcdOptions['user']>): void {
    this.#post('/v3/auth/authenticate', user, AUTHENTICATE_MS, (error, answer) => {
      const { data } = tokenSchema.safeParse(answer.kind === 'answer' ? answer.body : undefined);
      const fault = answer.kind === 'fault' ? answer : NO_TOKEN;
      // Peers get their credentials first, so that authentication can be enabled without an outage.
      this.#token = fault.message.includes('authentication is not enabled') ? '' : data?.token;
      const refusal = this.#token === undefined ? fault : undefined;
      for (const go of this.#waiting.splice(0)) go(error, refusal);
    });
  }

  #post(path: string, body: object, timeoutMs: number, done: Done<Answer>): void {
    const headers = {
      'content-type': 'application/json',
      ...(this.#token === undefined || this.#token === '' ? {} : { authorization: this.#token }),
    };
    const request = { method: 'POST', path, headers, body: JSON.stringify(body) } as const;
    this.#members.call(request, timeoutMs, (error, response) => done(error, answerOf(response)));
  }

  #nameOf(key: string): string {
    return Buffer.from(`${this.#options.prefix}/${key}`).toString('base64');
  }
}

const isForbidden = (code: number): boolean =>
  [PERMISSION_DENIED, UNAUTHENTICATED, INVALID_ARGUMENT].includes(code);

const errorOf = ({ code, message }: Fault): SystemError =>
  new SystemError(isForbidden(code) ? 'EACCES' : 'EIO', message);

/** Whether the token has expired, or was invalidated by a change of users. */
const isOfToken = ({ code, message }: Fault): boolean =>
  code === UNAUTHENTICATED || /auth store is old|user name is empty/.test(message);

const wayOut = (message: string): string =>
  message.includes('space exceeded')
    ? '. Compact the etcd history, then run "etcdctl defrag" and "etcdctl alarm disarm"'
    : '';

const CONFLICT: WriteOutcome = { kind: 'conflict' };
const NO_TOKEN: Fault = { kind: 'fault', code: UNAUTHENTICATED, message: 'etcd returned no token' };

const nonsense = (): SystemError => new SystemError('EIO', 'the server is not etcd');

/** An absent key has version 0. */
const isOfVersion = (key: string, version: string) => ({
  key,
  target: 'MOD',
  result: 'EQUAL',
  mod_revision: version,
});

function answerOf({ status, body }: HttpResponse): Answer {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body);
  } catch {
    return { kind: 'fault', code: 0, message: describeNonJson({ status, body }) };
  }
  if (status === 200) return { kind: 'answer', body: parsed };
  const { data } = errorSchema.safeParse(parsed);
  const message = data?.message ?? data?.error ?? `etcd returned ${status}`;
  return { kind: 'fault', code: data?.code ?? 0, message };
}

/** The gateway's own refusals are plain text. */
function describeNonJson({ status, body }: HttpResponse): string {
  const failure = `the response is not from etcd's JSON API: ${quoteResponse({ status, body })}`;
  if (body.includes('CommonName')) {
    return `${failure}. With authentication enabled, --store-cert must have no Common Name`;
  }
  return status === 404 ? `${failure}. If this is etcd, set enable-grpc-gateway: true` : failure;
}

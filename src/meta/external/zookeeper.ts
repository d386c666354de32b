/**
 * ZooKeeper as an external store. Each key is a persistent znode; watches and ephemeral znodes are
 * not used.
 *
 * A server answers reads from its own state, which may be stale. But writes go through a quorum,
 * and a session sees its own writes. So each batch of reads is preceded by a no-op transaction.
 */
import { formatAddress } from '../../model/index.ts';
import {
  SystemError,
  type Address,
  type Done,
  type ClientRuntime,
} from '../../base/runtime/index.ts';
import type { ExternalStore, ExternalWrite, StoredValue, WriteOutcome } from './external-store.ts';
import {
  decodeData,
  decodeMulti,
  encodeGetData,
  encodeMulti,
  FAULTS,
  type OperationResult,
  type Reply,
  type ZooKeeperOperation,
} from './zookeeper-codec.ts';
import { faultOfVersion } from './versions.ts';
import { askZooKeeperVersion } from './zookeeper-version.ts';
import { ZooKeeperSession, type ZooKeeperUser } from './zookeeper-session.ts';

export interface ZooKeeperOptions {
  readonly members: readonly Address[];
  readonly prefix: string;
  readonly user?: ZooKeeperUser | undefined;
}

const READ_MS = 300;
const WRITE_MS = 1000;
/** Short, because nodes may be waiting. A member that does not answer in time is accepted. */
const EXAMINE_MS = 200;
const SLOWNESS_MAX = 8;
const ANY_VERSION = -1;

interface Reading {
  readonly key: string;
  readonly attemptsLeft: number;
  readonly done: Done<StoredValue | undefined>;
}

export class ZooKeeperStore implements ExternalStore {
  readonly place: string;
  readonly #runtime: Pick<ClientRuntime, 'network' | 'timers'>;
  readonly #options: ZooKeeperOptions;
  #session: ZooKeeperSession | undefined;
  #current = 0;
  #slowness = 1;
  #readings: Reading[] = [];
  #isClosed = false;

  constructor(runtime: Pick<ClientRuntime, 'network' | 'timers'>, options: ZooKeeperOptions) {
    const { members, prefix } = options;
    this.place = `zookeeper://${members.map((member) => formatAddress(member)).join()}/${prefix}`;
    this.#runtime = runtime;
    this.#options = options;
  }

  examine(done: (fault: string | undefined) => void): void {
    const { members } = this.#options;
    const faults: Array<string | undefined> = [];
    for (const member of members) {
      askZooKeeperVersion(this.#runtime, member, EXAMINE_MS, (message) => {
        faults.push(faultOfVersion('ZooKeeper', message));
        if (faults.length === members.length) done(faults.find((fault) => fault !== undefined));
      });
    }
  }

  read(key: string, done: Done<StoredValue | undefined>): void {
    this.#readSoon({ key, attemptsLeft: this.#options.members.length - 1, done });
  }

  write(write: ExternalWrite, done: Done<WriteOutcome>): void {
    this.#write(write, write.expected === 'absent', true, done);
  }

  close(): void {
    this.#isClosed = true;
    this.#session?.close();
  }

  #readSoon(reading: Reading): void {
    this.#readings.push(reading);
    if (this.#readings.length === 1) this.#runtime.timers.defer(() => this.#readAll());
  }

  #readAll(): void {
    const readings = this.#readings.splice(0);
    // This goes through the quorum even if the check fails.
    const nothing: ZooKeeperOperation = { kind: 'check', path: '/', version: ANY_VERSION };
    this.#call(
      (xid) => encodeMulti(xid, [nothing], false),
      READ_MS,
      () => undefined,
    );
    for (const reading of readings) {
      const path = this.#pathOf(reading.key);
      this.#call(
        (xid) => encodeGetData(xid, path),
        READ_MS,
        (error, reply) => {
          const { attemptsLeft, key, done } = reading;
          if (error !== undefined && attemptsLeft > 0 && !this.#isClosed) {
            this.#readSoon({ key, attemptsLeft: attemptsLeft - 1, done });
          } else if (error !== undefined) done(error, undefined);
          else if (reply.fault === FAULTS.noNode) done(undefined, undefined);
          else if (reply.fault === FAULTS.none) {
            const { bytes, version } = decodeData(reply.body);
            done(undefined, { bytes, version: String(version) });
          } else done(faultOf(reply.fault), undefined);
        },
      );
    }
  }

  /**
   * @param creates the znode is assumed to be absent
   * @param mayMakeParents false once missing parents have been created
   */
  #write(
    write: ExternalWrite,
    creates: boolean,
    mayMakeParents: boolean,
    done: Done<WriteOutcome>,
  ): void {
    const { key, bytes, expected, demands } = write;
    const path = this.#pathOf(key);
    const version = typeof expected === 'object' ? Number(expected.version) : ANY_VERSION;
    const change: ZooKeeperOperation =
      bytes === undefined
        ? { kind: 'delete', path }
        : creates
          ? { kind: 'create', path, bytes }
          : { kind: 'setData', path, bytes, version };
    const checks = demands.map((demand): ZooKeeperOperation => ({
      kind: 'check',
      path: this.#pathOf(demand.key),
      version: Number(demand.version),
    }));
    this.#transact([...checks, change], true, (error, results) => {
      if (error !== undefined) {
        done(error, CONFLICT);
        return;
      }
      const at = results.findIndex(({ fault }) => fault !== FAULTS.none && fault !== FAULTS.undone);
      const fault = results.at(at)?.fault ?? FAULTS.none;
      if (at < 0) {
        done(undefined, { kind: 'written', version: String(results.at(-1)?.version ?? 0) });
      } else if (fault === FAULTS.noCa || fault === FAULTS.readOnly) {
        const message = fault === FAULTS.readOnly ? 'the server is read-only' : 'no permission';
        done(undefined, { kind: 'refused', reason: 'forbidden', message });
      } else if (fault === FAULTS.quotaExceeded) {
        const message = 'a hard quota is exceeded: raise it with setquota';
        done(undefined, { kind: 'refused', reason: 'full', message });
      } else if (at < checks.length) done(undefined, CONFLICT);
      else this.#afterFault(fault, write, creates, mayMakeParents, done);
    });
  }

  /** Handles a failure of the change itself, after its checks have passed. */
  #afterFault(
    fault: number,
    write: ExternalWrite,
    creates: boolean,
    mayMakeParents: boolean,
    done: Done<WriteOutcome>,
  ): void {
    const isAbsent = fault === FAULTS.noNode;
    if (isAbsent && write.bytes === undefined) done(undefined, { kind: 'written', version: '0' });
    else if (isAbsent && creates && mayMakeParents) {
      this.#makeParents(write.key, (error) => {
        if (error !== undefined) done(error, CONFLICT);
        else this.#write(write, true, false, done);
      });
    } else if (isAbsent && creates) {
      const message = `no permission to create ${this.#pathOf(write.key)}: check the ACLs of its parents`;
      done(undefined, { kind: 'refused', reason: 'forbidden', message });
    } else if (write.expected === 'any' && (isAbsent || fault === FAULTS.nodeExists)) {
      this.#write(write, isAbsent, mayMakeParents, done);
    } else if (isAbsent || fault === FAULTS.nodeExists || fault === FAULTS.badVersion) {
      done(undefined, CONFLICT);
    } else done(faultOf(fault), CONFLICT);
  }

  #makeParents(key: string, done: (error: SystemError | undefined) => void): void {
    const parts = this.#pathOf(key).split('/').slice(1, -1);
    const makeNext = (count: number): void => {
      if (count > parts.length) {
        done(undefined);
        return;
      }
      const path = `/${parts.slice(0, count).join('/')}`;
      // Nodes above the prefix are shared with other clusters, which may have other users.
      const isOwned = count >= this.#options.prefix.split('/').length;
      // It may exist even if its creation is refused. The write that follows will show.
      this.#transact([{ kind: 'create', path, bytes: new Uint8Array(0) }], isOwned, (error) => {
        if (error === undefined) makeNext(count + 1);
        else done(error);
      });
    };
    makeNext(1);
  }

  /** @param isOwned nodes that it creates are private to the user, if there is one */
  #transact(
    operations: readonly ZooKeeperOperation[],
    isOwned: boolean,
    done: Done<readonly OperationResult[]>,
  ): void {
    this.#call(
      (xid) => encodeMulti(xid, operations, isOwned && this.#options.user !== undefined),
      WRITE_MS,
      (error, reply) => {
        if (error !== undefined) done(error, []);
        else if (reply.fault === FAULTS.none) done(undefined, decodeMulti(reply.body));
        else done(undefined, [{ fault: reply.fault, version: 0 }]);
      },
    );
  }

  #call(encode: (xid: number) => Uint8Array, timeoutMs: number, done: Done<Reply>): void {
    const { members, user } = this.#options;
    const session = (this.#session ??= new ZooKeeperSession(
      this.#runtime,
      members[this.#current],
      user,
      () => {
        this.#session = undefined;
        this.#current = (this.#current + 1) % members.length;
        if (this.#current === 0) this.#slowness = Math.min(this.#slowness * 2, SLOWNESS_MAX);
      },
    ));
    session.call(encode, timeoutMs * this.#slowness, (error, reply) => {
      if (error === undefined) this.#slowness = Math.max(1, this.#slowness / 2);
      done(error, reply);
    });
  }

  #pathOf(key: string): string {
    return `/${this.#options.prefix}/${key}`;
  }
}

const CONFLICT: WriteOutcome = { kind: 'conflict' };

const faultOf = (fault: number): SystemError =>
  fault === FAULTS.noCa
    ? new SystemError('EACCES', 'no permission')
    : new SystemError('EIO', `ZooKeeper returned error ${fault}`);

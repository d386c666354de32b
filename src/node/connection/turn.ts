/**
 * Batches the work of all clients that are ready in one turn of the event loop.
 *
 * Their input is gathered while the loop reads, and executed at its end in order of arrival, so
 * that all their keys can be prefetched together. Replies are parked, then sent together: waking a
 * client's process is most of the cost of a send, and one woken by the first reply is still awake
 * for the others (measured: 1.6 times the system time without this).
 *
 * A turn ends once commands have taken `TURN_US_MAX`, and the remaining input waits for the next.
 * In between the node does its other I/O, above all its heartbeats.
 *
 * While several tenants are active, turns are short and scheduled fairly: see `tenant-turns.ts`.
 */
import { HEALTH_COMMAND } from '../../model/index.ts';
import type { Domain, Engine } from '../../engine/index.ts';
import { Queue, type InputSpace, type Runtime } from '../../base/runtime/index.ts';
import { CpuMeter } from '../tenants/cpu-meter.ts';
import { TenantState } from '../tenants/tenant-state.ts';
import { GatheredInput, PIECE_BYTES_MAX } from './gathered-input.ts';
import { LookAhead } from './look-ahead.ts';
import type { Session } from './session.ts';
import type { SessionOutput } from './session-output.ts';
import { TenantTurns, type Owner } from './tenant-turns.ts';

/** Parked messages are sent early once they total this much. */
const PUSHED_BYTES_MAX = 16 * 1024 * 1024;
/** Messages go to this many clients at once. Further ones get them in their tenant's turns. */
const PUSHED_CLIENTS_MAX = 128;

/** The most that counts as a new connection's handshake. */
const HANDSHAKE = { commands: 8, bytes: 512 } as const;

/** A running command is never interrupted, however long it takes. */
const TURN_US_MAX = 10_000;
/** The limits while tenants share the node: for one client, and for all queued ones. */
const SHARED = { clientUs: 250, turnUs: 500 } as const;
/**
 * The same while a tenant is active that does not have to queue. Its requests wait in their sockets
 * until the turn ends, so this is the delay that the others cause it.
 */
const BESIDE_QUIET = { clientUs: 30, turnUs: 40 } as const;
/** For how long that lasts after such a tenant's request. */
const QUIET_US = 250_000;
/**
 * While tenants share the node, the clock is read after this many requests, whether they were
 * executed, queued, refused or forwarded.
 */
const UNTIMED_MAX = 8;
/** The same in other turns, since a command that is usually quick can take a millisecond. */
const UNSHARED_UNTIMED_MAX = 32;
/** A longer send was probably preempted. */
const SEND_US_MAX = 30;
/** For how many turns the node counts as shared after input from another tenant. */
const SHARED_TURNS = 1000;
/**
 * The node is overloaded once clients have been deferred continuously for this long. It is less
 * than the delay after which tenants are shed: see `tenants/shedding.ts`.
 */
const OVERLOADED_US = 20_000;
/** The owner of clients without a tenant, as on a standalone node. */
const NO_TENANT: Owner = { priority: 'normal', weight: 1, busyUs: 0, isShed: false };

type Task = Pick<Session, 'takeTurn'> & { readonly weight?: number };

export class Turn {
  readonly cpu: CpuMeter;
  readonly #timers: Runtime['timers'];
  readonly #clock: Runtime['clock'];
  readonly #input = new GatheredInput();
  readonly #lookAhead: LookAhead;
  #isRunning = false;
  #isEnding = false;
  #willEnd = false;
  readonly #parked = new Queue<SessionOutput>();
  /** Clients that have only messages parked. */
  readonly #pushedTo = new Queue<SessionOutput>();
  #pushedBytes = 0;
  readonly #afterwards = new Queue<() => void>();
  /** When the turn's first timed command began. */
  #sinceUs: number | undefined;
  /** Whether no further command may begin in this turn. */
  isOver = false;
  /** Calls of `skip` that are still in force. */
  #skips = 0;
  /** Clients deferred to the next turn. Those that ran nothing in this one come first. */
  readonly #unserved = new Queue<Task>();
  readonly #served = new Queue<Session>();
  /** The tenant of the latest input. */
  #owner: Owner | undefined;
  /** For how many more turns the node counts as shared. */
  #sharedTurns = 0;
  /** Requests of the current client since the clock was read. */
  #untimed = 0;
  /** Whether `BESIDE_QUIET` applies, until when, and the tenant that was served last. */
  #hasQuiet = false;
  #quietUntilUs = 0;
  #servedLast: Owner | undefined;
  /** The average time to send one client's replies: often more than its requests took. */
  #sendUs = 0;
  readonly #tenantTurns = new TenantTurns<Task>();
  /** Queued tasks other than clients. They are no sign of overload. */
  #scheduled = 0;
  /** Since when every turn has deferred some client; undefined if the last one did not. */
  #behindSinceUs: number | undefined;

  constructor(
    engine: Engine,
    domain: Domain,
    { timers, clock, processor }: Pick<Runtime, 'timers' | 'clock' | 'processor'>,
  ) {
    this.cpu = new CpuMeter({ timers, clock, processor });
    this.#lookAhead = new LookAhead(engine, domain, this.#input);
    this.#timers = timers;
    this.#clock = clock;
  }

  /** Whether replies are parked, which means that the turn has already begun. */
  get hasReplies(): boolean {
    return this.#parked.length > 0;
  }

  /** Tenants whose clients wait for their turn, and since when, by the monotonic clock. */
  waitingTenants(): ReturnType<TenantTurns<Task>['waiting']> {
    return this.#tenantTurns.waiting();
  }

  /** Whether several tenants have recently competed for turns. */
  get isShared(): boolean {
    return this.#sharedTurns > 0;
  }

  /** Whether the node is overloaded, so that background work should yield. */
  get isOverloaded(): boolean {
    const sinceUs = this.#behindSinceUs;
    return sinceUs !== undefined && this.#clock.monotonicUs() - sinceUs >= OVERLOADED_US;
  }

  /** Where the next input may be put, which `gather` then takes without a copy. */
  inputSpace(): InputSpace | undefined {
    return !this.#isRunning && this.#input.hasRoomFor(PIECE_BYTES_MAX) ? this.#input : undefined;
  }

  /** Buffers a client's input until the end of the turn; false if the caller must handle it now. */
  gather(session: Session, bytes: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    // A first piece may begin with a login, so its tenant is known only afterwards.
    const isFirst = session.pipeline.commandCount === 0 && length <= PIECE_BYTES_MAX;
    const counts = session.route.keyRequests > 0 || !(isFirst || isIncidental(session, length));
    if (counts) this.#noteOwner(session);
    if (this.#isRunning) return false;
    const input = this.#input;
    if (bytes !== input.bytes) {
      if (length > PIECE_BYTES_MAX) {
        this.queueIfShared();
        return false;
      }
      if (!input.hasRoomFor(length)) this.executeGathered();
    }
    input.add(session, bytes, start, length);
    this.#endSoon();
    return true;
  }

  /** Makes the next requests queue for their tenant's turn, if tenants share the node. */
  queueIfShared(): void {
    if (this.#sharedTurns > 0) this.isOver = true;
  }

  #limits(): typeof SHARED | typeof BESIDE_QUIET {
    return this.#hasQuiet ? BESIDE_QUIET : SHARED;
  }

  /** The first tenant after startup does not make the node shared. */
  #noteOwner(session: Session): void {
    const owner = ownerOf(session);
    if (owner === this.#owner) return;
    if (this.#owner !== undefined) this.#sharedTurns = SHARED_TURNS;
    this.#owner = owner;
  }

  /** Executes the gathered input, if any. */
  executeGathered(): void {
    const input = this.#input;
    if (this.#isRunning || input.start === 0) return;
    const lookAhead = this.#lookAhead;
    lookAhead.forget();
    this.#isRunning = true;
    let start = 0;
    for (let session = input.take(); session !== undefined; session = input.take()) {
      const end = input.pieceEnd;
      if (lookAhead.isDue) {
        lookAhead.domain = session.domain;
        lookAhead.ahead = lookAhead.prefetcher(input.bytes, start, end);
      }
      const wasNew = session.pipeline.commandCount === 0;
      const hadKeys = session.route.keyRequests > 0;
      if (this.#sharedTurns === 0) session.takeGathered(input.bytes, start, end);
      else this.#takeShared(session, start, end);
      const isLongFirst = wasNew && end - start > HANDSHAKE.bytes && session.blocked === undefined;
      if (isLongFirst || (!hadKeys && session.route.keyRequests > 0)) this.#noteOwner(session);
      start = end;
    }
    this.#isRunning = false;
    lookAhead.forget();
  }

  /** Executes a piece, or queues its client for its tenant's turn. */
  #takeShared(session: Session, start: number, end: number): void {
    const owner = ownerOf(session);
    this.#begin();
    this.isOver ||= this.#tenantTurns.mustWait(owner, this.#limits().clientUs);
    const isServed = !this.isOver;
    const sinceUs = isServed ? this.#clock.monotonicUs() : 0;
    if (isServed) this.#sinceUs = sinceUs;
    session.takeGathered(this.#input.bytes, start, end);
    if (!isServed) return;
    if (owner !== this.#servedLast) {
      this.#hasQuiet = true;
      this.#quietUntilUs = sinceUs + QUIET_US;
    }
    this.#charge(owner, this.#clock.monotonicUs() - sinceUs);
  }

  #charge(owner: Owner, durationUs: number, weight?: number): void {
    this.#servedLast = owner;
    this.#tenantTurns.used(owner, durationUs + this.#sendUs, weight);
  }

  /** Drops the prefetched keys outside of gathered input: their bytes may have been overwritten. */
  beginBatch(): void {
    if (!this.#isRunning) this.#lookAhead.forget();
  }

  /** Call before parsing a request. Prefetches its keys and those of the following ones, if not done yet. */
  lookAhead({ domain, reader }: Session): void {
    const lookAhead = this.#lookAhead;
    if (!lookAhead.isDue) return;
    lookAhead.domain = domain;
    lookAhead.ahead = reader.lookAhead(lookAhead);
  }

  /** Call before executing a request. */
  requestCame(): void {
    if (++this.#untimed >= (this.#sharedTurns > 0 ? UNTIMED_MAX : UNSHARED_UNTIMED_MAX))
      this.#checkTime();
    this.#lookAhead.requestCame();
  }

  /** Call for a request that is not timed, and may be slow. */
  checkNext(): void {
    this.#untimed = UNSHARED_UNTIMED_MAX;
  }

  #checkTime(): void {
    this.#untimed = 0;
    const nowUs = this.#clock.monotonicUs();
    this.timed(nowUs, nowUs);
  }

  /** Sends the session's replies at the end. */
  park(session: SessionOutput): void {
    this.#parked.push(session);
    this.#endSoon();
  }

  /** Like `park`, for messages to a session with no request in progress. */
  parkPushes(session: SessionOutput): void {
    this.#pushedTo.push(session);
    this.#endSoon();
  }

  /** Calls back after the next time that parked replies are sent. */
  afterReplies(callback: () => void): void {
    this.#afterwards.push(callback);
    this.#endSoon();
  }

  /** Accounts for a command's time, and ends the turn at its limit. */
  timed(fromUs: number, toUs: number): void {
    this.#sinceUs ??= fromUs;
    const longest = this.#sharedTurns > 0 ? this.#limits().clientUs : TURN_US_MAX;
    if (toUs - this.#sinceUs < longest) return;
    this.isOver = true;
    this.#endSoon();
  }

  /** No new request begins until a callback that is deferred now has run. */
  skip(): void {
    this.#skips++;
    this.isOver = true;
    this.#timers.defer(() => {
      this.#skips--;
      this.#endSoon();
    });
  }

  get isSkipped(): boolean {
    return this.#skips > 0;
  }

  /**
   * Call when a lock ends. The tenant's pipelines then go first for as long as it has taken, up to an unshared
   * turn. Otherwise each would get one short turn for each round of long requests.
   */
  favorPipelines(tenant: Owner | undefined, lockUs: number): void {
    this.#tenantTurns.giveHeadStart(tenant ?? NO_TENANT, Math.min(lockUs, TURN_US_MAX));
  }

  /** Defers the session to the next turn. */
  deferToNext(session: Session, wasServed: boolean): void {
    if (this.#sharedTurns > 0) {
      const kind = wasServed ? 'served' : 'unserved';
      this.#tenantTurns.add(ownerOf(session), session, kind, this.#clock.monotonicUs());
    } else {
      (wasServed ? this.#served : this.#unserved).push(session);
    }
    this.#endSoon();
  }

  /**
   * Runs `task` in a later turn of the tenant, and charges it with the time.
   *
   * @param weight that of another tenant that waits for it; it applies if it is higher
   */
  schedule(tenant: Owner | undefined, task: () => void, weight = 0): void {
    const takeTurn = (): void => {
      this.#scheduled--;
      this.cpu.admitted();
      task();
    };
    this.#scheduled++;
    this.#sharedTurns = Math.max(this.#sharedTurns, 1);
    this.#tenantTurns.add(
      tenant ?? NO_TENANT,
      { takeTurn, weight },
      'task',
      this.#clock.monotonicUs(),
    );
    this.#endSoon();
  }

  #begin(): void {
    this.#sinceUs = undefined;
    this.#untimed = 0;
    this.isOver = this.isSkipped;
  }

  #endSoon(): void {
    if (this.#willEnd || this.#isEnding) return;
    this.#willEnd = true;
    this.#timers.defer(this.#end);
  }

  /** Bound once, so that a turn allocates no closure. */
  readonly #end = (): void => {
    this.#willEnd = false;
    this.#isEnding = true;
    this.#begin();
    const served = this.#served.length;
    for (let left = this.#unserved.length; left > 0; left--) this.#unserved.take()?.takeTurn();
    this.executeGathered();
    this.#sendReplies();
    if (served > 0) {
      for (let left = served; left > 0; left--) this.#served.take()?.takeTurn();
      this.#sendReplies();
    }
    if (this.#tenantTurns.length > 0) this.#serveTenants();
    if (this.#hasQuiet) this.#hasQuiet = this.#clock.monotonicUs() < this.#quietUntilUs;
    else if (this.#sharedTurns > 0 && this.#scheduled === 0) this.#countSharedTurn();
    this.#isEnding = false;
    this.#begin();
    const waiting = this.#unserved.length + this.#served.length + this.#tenantTurns.length;
    if (waiting === this.#scheduled) this.#behindSinceUs = undefined;
    else this.#behindSinceUs ??= this.#clock.monotonicUs();
    if (waiting + this.#parked.length + this.#afterwards.length + this.#input.start > 0)
      this.#endSoon();
  };

  /** After the last one, the queued clients join the others. Their queues would get a twentieth of each turn. */
  #countSharedTurn(): void {
    if (--this.#sharedTurns > 0) return;
    for (let next; (next = this.#tenantTurns.take()) !== undefined;)
      this.#unserved.push(next.client);
  }

  /** Serves the queued tenants in fair order. */
  #serveTenants(): void {
    let nowUs = this.#clock.monotonicUs();
    let untilUs = nowUs + this.#limits().turnUs;
    for (let left = this.#tenantTurns.length; left > 0 && nowUs < untilUs; left--) {
      const next = this.#tenantTurns.take();
      if (next === undefined) break;
      this.#begin();
      this.#sinceUs = nowUs;
      this.cpu.enter(next.owner instanceof TenantState ? next.owner : undefined);
      next.client.takeTurn();
      this.cpu.enter(undefined);
      const sinceUs = nowUs;
      nowUs = this.#clock.monotonicUs();
      this.#charge(next.owner, nowUs - sinceUs, next.client.weight);
      untilUs -= this.#sendUs;
    }
    this.#sendReplies();
  }

  /** Output that is parked meanwhile waits for the next call. */
  #sendReplies(): void {
    const parked = this.#parked.length;
    this.#sendPushes();
    const isTimed = parked > 0 && this.#hasQuiet;
    const sinceUs = isTimed ? this.#clock.monotonicUs() : 0;
    for (let left = parked; left > 0; left--) this.#parked.take()?.sendParked();
    if (isTimed) {
      const eachUs = Math.min(SEND_US_MAX, (this.#clock.monotonicUs() - sinceUs) / parked);
      this.#sendUs = Math.round((3 * this.#sendUs + eachUs) / 4);
    }
    for (let left = this.#afterwards.length; left > 0; left--) this.#afterwards.take()?.();
    this.#sendPushes();
  }

  /** Accounts for newly parked messages. */
  pushed(bytes: number): void {
    this.#pushedBytes += bytes;
    if (this.#pushedBytes > PUSHED_BYTES_MAX) this.#sendPushes();
  }

  #sendPushes(): void {
    this.#pushedBytes = 0;
    let later: Map<Owner, SessionOutput[]> | undefined;
    for (let left = this.#pushedTo.length, sent = 0; left > 0; left--) {
      const session = this.#pushedTo.take();
      if (session === undefined) break;
      if (sent++ < PUSHED_CLIENTS_MAX || session.origin.isShared) {
        session.sendParked();
        continue;
      }
      const owner = ownerOf(session);
      let clients = (later ??= new Map<Owner, SessionOutput[]>()).get(owner);
      if (clients === undefined || clients.length === PUSHED_CLIENTS_MAX) {
        const own: SessionOutput[] = (clients = []);
        later.set(owner, own);
        this.schedule(owner, () => own.forEach((client) => client.sendParked()));
      }
      clients.push(session);
    }
  }
}

/**
 * Whether the input of a client that has used no key is a handshake, or a proxy's health probe. Both
 * come from the default tenant, and must not shorten the turns of the only active one.
 */
function isIncidental({ origin, lastCommand, pipeline }: Session, bytes: number): boolean {
  if (origin.kind === 'proxy' && lastCommand === HEALTH_COMMAND) return true;
  return pipeline.commandCount < HANDSHAKE.commands && bytes <= HANDSHAKE.bytes;
}

function ownerOf({ namespace }: SessionOutput): Owner {
  return namespace === undefined ? NO_TENANT : namespace.tenant;
}

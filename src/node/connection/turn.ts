/**
 * One turn of the event loop, as all clients that were ready in it have a part.
 *
 * What they sent is gathered while the loop reads, and carried out at its end, in the order of
 * arrival: so the keys of all of them are fetched from memory at once, where each alone would wait
 * for its own. Replies are kept until all are carried out, then sent together: waking a client's
 * process is most of what a send costs, and one that is woken by the first reply is still awake for
 * the others (measured: 1.6 times the system time without).
 *
 * A turn ends when commands have taken `TURN_US_MAX`, and what clients have sent beyond goes on in the next:
 * in between the node reads and writes what others wait for, above all its heartbeats.
 *
 * While clients of several tenants come, turns are short, and those of the tenant go first that has had the
 * least: see `tenant-turns.ts`. What the others have sent waits for its turn.
 */
import { FORESEEN_MAX, type Domain, type Engine } from '../../engine/index.ts';
import { RequestSkimmer, type RequestScout } from '../../resp/index.ts';
import { copyBytes, Queue, withView, type Runtime } from '../../runtime/index.ts';
import type { Session } from './session.ts';
import type { SessionOutput } from './session-output.ts';
import { TenantTurns, type Owner } from './tenant-turns.ts';

/** What is gathered at most; what comes then is carried out sooner. */
const GATHERED_BYTES_MAX = 64 * 1024;
/** Messages to all clients together are sent when this much waits for the end. */
const PUSHED_BYTES_MAX = 16 * 1024 * 1024;
/** A longer piece has requests enough to look ahead in by itself, or long ones: not worth a copy. */
const PIECE_BYTES_MAX = 4 * 1024;

/** Each client's share is one command at least, however long that takes. */
const TURN_US_MAX = 10_000;
/** The same while tenants share the node: of one client, and of all that have waited. */
const SHARED_CLIENT_US_MAX = 250;
const SHARED_TURN_US_MAX = 500;
/** After a client of another tenant has come, for so many turns. */
const SHARED_TURNS = 1000;
/**
 * Clients that have to wait for another turn all this time mean that there is too much to do. It is less
 * than the time after which tenants are refused: see `tenants/shedding.ts`.
 */
const PRESSED_US = 20_000;
/** Of whom all clients are that have no tenant, as at a node that stands alone. */
const NOBODY: Owner = { priority: 'normal', weight: 1, busyUs: 0, isShed: false };

export class Turn implements RequestScout {
  readonly #engine: Engine;
  readonly #timers: Runtime['timers'];
  readonly #clock: Runtime['clock'];
  readonly #skimmer = new RequestSkimmer();
  readonly #bytes = withView(new Uint8Array(GATHERED_BYTES_MAX));
  #filled = 0;
  /** Clients whose pieces lie one after another, and where each piece ends. */
  readonly #sessions = new Queue<Session>();
  readonly #ends = new Queue<number>();
  /** Where the piece ends that is being carried out. */
  #pieceEnd = 0;
  #isRunning = false;
  #isEnding = false;
  #willEnd = false;
  /** Requests that were looked at and have not come yet. */
  #foreseen = 0;
  /** The domain of the client whose requests are looked at. */
  #domain: Domain;
  readonly #parked = new Queue<SessionOutput>();
  /** Those that get nothing but messages. */
  readonly #pushedTo = new Queue<SessionOutput>();
  #pushedBytes = 0;
  readonly #afterwards = new Queue<() => void>();
  /** When the first command of it began that was timed. */
  #sinceUs: number | undefined;
  /** Whether no further command is to begin in it. */
  isOver = false;
  /** Calls of `skip` that are still in force. */
  #skips = 0;
  /** Clients that go on in the next: those that have had nothing of this one come first. */
  readonly #unserved = new Queue<Session>();
  readonly #served = new Queue<Session>();
  /** The tenant whose client came last. */
  #owner: Owner | undefined;
  /** For how many turns several tenants are expected to come. */
  #sharedTurns = 0;
  readonly #tenantTurns = new TenantTurns<Session>();
  /** Since when clients have always had to go on in another turn; undefined: none has to. */
  #behindSinceUs: number | undefined;

  constructor(
    engine: Engine,
    domain: Domain,
    { timers, clock }: Pick<Runtime, 'timers' | 'clock'>,
  ) {
    this.#engine = engine;
    this.#domain = domain;
    this.#timers = timers;
    this.#clock = clock;
  }

  /** Whether replies wait for its end: then it has begun before. */
  get hasReplies(): boolean {
    return this.#parked.length > 0;
  }

  /** Tenants whose clients wait for their turn, and since when, by the monotonic clock. */
  waitingTenants(): ReturnType<TenantTurns<Session>['waiting']> {
    return this.#tenantTurns.waiting();
  }

  /** Whether there is too much to do: work that no client waits for is to give way. */
  get isPressed(): boolean {
    const sinceUs = this.#behindSinceUs;
    return sinceUs !== undefined && this.#clock.monotonicUs() - sinceUs >= PRESSED_US;
  }

  /** Keeps what a client has sent for the end; false where it is to be carried out at once. */
  gather(session: Session, bytes: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    const owner = ownerOf(session);
    if (owner !== this.#owner) this.#comes(owner);
    if (this.#isRunning) return false;
    if (length > PIECE_BYTES_MAX) {
      // It is carried out when it is its tenant's turn.
      if (this.#sharedTurns > 0) this.isOver = true;
      return false;
    }
    if (this.#filled + length > GATHERED_BYTES_MAX) this.carryOut();
    const from = this.#filled;
    copyBytes(bytes, start, this.#bytes, from, length);
    this.#filled = from + length;
    this.#sessions.push(session);
    this.#ends.push(from + length);
    this.#endSoon();
    return true;
  }

  /** Whoever comes first after the node's start shares it with nobody. */
  #comes(owner: Owner): void {
    if (this.#owner !== undefined) this.#sharedTurns = SHARED_TURNS;
    this.#owner = owner;
  }

  /** Carries out what was gathered, if anything was. */
  carryOut(): void {
    if (this.#isRunning || this.#filled === 0) return;
    const sessions = this.#sessions;
    this.forget();
    this.#isRunning = true;
    let start = 0;
    for (let session = sessions.take(); session !== undefined; session = sessions.take()) {
      const end = this.#ends.take() ?? start;
      this.#pieceEnd = end;
      if (this.#foreseen === 0 && this.#engine.isLarge) {
        this.#domain = session.domain;
        this.#foreseen = this.scout(this.#bytes, start, end);
      }
      if (this.#sharedTurns === 0) session.takeGathered(this.#bytes, start, end);
      else this.#takeShared(session, start, end);
      start = end;
    }
    this.#isRunning = false;
    this.forget();
    this.#filled = 0;
  }

  /** Carries out a piece, or has its client wait until its tenant's turn. */
  #takeShared(session: Session, start: number, end: number): void {
    const owner = ownerOf(session);
    this.#begin();
    this.isOver ||= this.#tenantTurns.mustWait(owner);
    const isServed = !this.isOver;
    const sinceUs = isServed ? this.#clock.monotonicUs() : 0;
    session.takeGathered(this.#bytes, start, end);
    if (isServed) this.#tenantTurns.used(owner, this.#clock.monotonicUs() - sinceUs);
  }

  /** What is carried out next is not what was gathered: bytes may have been overwritten. */
  beginBatch(): void {
    if (!this.#isRunning) this.forget();
  }

  /** A request has come: has the keys of those after it fetched, unless they are already. */
  requestCame({ domain, reader }: Session): void {
    if (this.#foreseen > 0) {
      this.#foreseen--;
    } else if (this.#engine.isLarge) {
      this.#domain = domain;
      this.#foreseen = reader.lookAhead(this);
    }
  }

  /** Sends the session's replies at the end. */
  park(session: SessionOutput): void {
    this.#parked.push(session);
    this.#endSoon();
  }

  /** Like `park`, for messages that came while the session asked for nothing. */
  parkPushes(session: SessionOutput): void {
    this.#pushedTo.push(session);
    this.#endSoon();
  }

  /** Calls back once the replies of this turn are sent; where none is ending, at the next's end. */
  afterReplies(callback: () => void): void {
    this.#afterwards.push(callback);
    this.#endSoon();
  }

  /** A command has taken this time. */
  timed(fromUs: number, toUs: number): void {
    this.#sinceUs ??= fromUs;
    const longest = this.#sharedTurns > 0 ? SHARED_CLIENT_US_MAX : TURN_US_MAX;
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

  /** Has the session go on in the next turn. */
  goOnNext(session: Session, wasServed: boolean): void {
    if (this.#sharedTurns > 0) {
      this.#tenantTurns.add(ownerOf(session), session, wasServed, this.#clock.monotonicUs());
    } else {
      (wasServed ? this.#served : this.#unserved).push(session);
    }
    this.#endSoon();
  }

  #begin(): void {
    this.#sinceUs = undefined;
    this.isOver = this.isSkipped;
  }

  forget(): void {
    this.#foreseen = 0;
    this.#engine.foreseen.forget();
  }

  #endSoon(): void {
    if (this.#willEnd || this.#isEnding) return;
    this.#willEnd = true;
    this.#timers.defer(this.#end);
  }

  /** One function for all turns. */
  readonly #end = (): void => {
    this.#willEnd = false;
    this.#isEnding = true;
    this.#begin();
    const served = this.#served.length;
    for (let left = this.#unserved.length; left > 0; left--) this.#unserved.take()?.takeTurn();
    this.carryOut();
    this.#sendReplies();
    if (served > 0) {
      for (let left = served; left > 0; left--) this.#served.take()?.takeTurn();
      this.#sendReplies();
    }
    if (this.#tenantTurns.length > 0) this.#serveTenants();
    if (this.#sharedTurns > 0) this.#sharedTurns--;
    this.#isEnding = false;
    this.#begin();
    const waiting = this.#unserved.length + this.#served.length + this.#tenantTurns.length;
    if (waiting === 0) this.#behindSinceUs = undefined;
    else this.#behindSinceUs ??= this.#clock.monotonicUs();
    if (waiting + this.#parked.length + this.#afterwards.length + this.#filled > 0) this.#endSoon();
  };

  /** Those whose tenant had to wait. */
  #serveTenants(): void {
    let nowUs = this.#clock.monotonicUs();
    const untilUs = nowUs + SHARED_TURN_US_MAX;
    for (let left = this.#tenantTurns.length; left > 0 && nowUs < untilUs; left--) {
      const next = this.#tenantTurns.take();
      if (next === undefined) break;
      this.#begin();
      next.client.takeTurn();
      const sinceUs = nowUs;
      nowUs = this.#clock.monotonicUs();
      this.#tenantTurns.used(next.owner, nowUs - sinceUs);
    }
    this.#sendReplies();
  }

  /** What is parked meanwhile is sent at the next end. */
  #sendReplies(): void {
    const parked = this.#parked.length;
    this.#sendPushes();
    for (let left = parked; left > 0; left--) this.#parked.take()?.sendParked();
    for (let left = this.#afterwards.length; left > 0; left--) this.#afterwards.take()?.();
    this.#sendPushes();
  }

  /** Messages of `bytes` more wait for the end of the turn. */
  pushed(bytes: number): void {
    this.#pushedBytes += bytes;
    if (this.#pushedBytes > PUSHED_BYTES_MAX) this.#sendPushes();
  }

  #sendPushes(): void {
    this.#pushedBytes = 0;
    for (let left = this.#pushedTo.length; left > 0; left--) this.#pushedTo.take()?.sendParked();
  }

  /**
   * Has the keys of the requests in `bytes[start, end)` looked up, and of those that were gathered
   * after them; gives the number of requests seen.
   *
   * With a million keys of 100 bytes, four fifths of the time of a GET went into waiting for memory
   * in the look-up of its key.
   */
  scout(bytes: Uint8Array, start: number, end: number): number {
    const { foreseen } = this.#engine;
    foreseen.begin(bytes);
    let seen = this.#look(bytes, start, end, this.#domain, FORESEEN_MAX);
    if (bytes === this.#bytes) {
      let from = this.#pieceEnd;
      for (let at = 0; seen < FORESEEN_MAX; at++) {
        const session = this.#sessions.at(at);
        if (session === undefined) break;
        const to = this.#ends.at(at) ?? from;
        seen += this.#look(bytes, from, to, session.domain, FORESEEN_MAX - seen);
        from = to;
      }
    }
    foreseen.lookUp();
    return seen;
  }

  #look(
    bytes: Uint8Array,
    start: number,
    end: number,
    domain: Domain,
    requestsMax: number,
  ): number {
    const skimmer = this.#skimmer;
    const { foreseen } = this.#engine;
    let requests = 0;
    let position = skimmer.next(bytes, start, end);
    while (position !== -1) {
      requests++;
      if (skimmer.keyStart !== -1) foreseen.add(domain, skimmer.keyStart, skimmer.keyLength);
      if (requests === requestsMax) break;
      position = skimmer.next(bytes, position, end);
    }
    return requests;
  }
}

function ownerOf({ namespace }: Session): Owner {
  return namespace === undefined ? NOBODY : namespace.tenant;
}

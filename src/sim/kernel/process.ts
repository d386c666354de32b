/**
 * A simulated process on its own machine. It can be started, killed (the machine stays up), paused,
 * slowed down and restarted, and its machine can lose power or be suspended.
 *
 * A process can die at any side effect. The rest of the current callback then has no effect, and no
 * other callback of that incarnation runs.
 */
import { scryptSync } from 'node:crypto';
import { invariant, SystemError } from '../../base/runtime/index.ts';
import type { Crypto, Log, Random, Runtime } from '../../base/runtime/index.ts';
import { SimClock, type ClockSettings } from './clock.ts';
import { CALLBACK_US, HANDSHAKE_US } from './cpu-costs.ts';
import { chooseBy, type CrashMode } from './crash-states.ts';
import { SimDisk, type DiskCall, type DiskOutcome } from './disk.ts';
import type { SimEvent } from './event-queue.ts';
import type { Stream } from './keyed-random.ts';
import { processTimers } from './process-timers.ts';
import { Scheduler, type SchedulingDelays } from './scheduler.ts';
import type { Simulation } from './simulation.ts';
import type { SimTls } from './tls.ts';

/** The time of scrypt per unit of cost: about 30 ms at N = 16,384, r = 8. */
const SCRYPT_US = 0.25;

/**
 * Starts the program under test; called again at each restart. If it returns a promise, the program
 * may use promises, which settle after each of its callbacks: see `runScenarioAsync`.
 */
export type Program = (runtime: Runtime) => Promise<void> | void;

export interface ProcessSettings {
  readonly name: string;
  readonly zone: string;
  readonly clock: ClockSettings;
  readonly program: Program;
  /** Called before each disk call. */
  readonly decideDisk: (process: SimProcess, call: DiskCall) => DiskOutcome;
  /** Timers fire up to this much late. */
  readonly timerLatenessUsMax: number;
  /** Default: it gets the CPU as soon as it has work. */
  readonly schedulingDelays?: SchedulingDelays | undefined;
}

interface Waiting {
  readonly what: string;
  readonly run: () => void;
}

/** A stable partition: the callbacks that match `isFirst` move to the front. */
function sorted(backlog: readonly Waiting[], isFirst: (one: Waiting) => boolean): Waiting[] {
  return [...backlog.filter(isFirst), ...backlog.filter((one) => !isFirst(one))];
}

export class SimProcess {
  readonly id: number;
  readonly name: string;
  readonly zone: string;
  readonly clock: SimClock;
  readonly disk: SimDisk;
  /** Its TLS configuration, which survives restarts. */
  tlsOf: (life: number) => SimTls = () => 'none';
  /** The duration of each callback. Events that become due meanwhile are delayed. */
  callbackUs = 0;
  /** The percentage of a core that it is held to, if any: see `cpu-costs.ts`. */
  cpuPercent: number | undefined;
  /** The total duration of completed pauses, during which its clock kept running. */
  heldUpUs = 0;
  /** Wraps each of its callbacks, for a program that needs a context. */
  around: ((run: () => void) => void) | undefined;
  readonly #simulation: Simulation;
  readonly #settings: ProcessSettings;
  readonly #lateness: Stream;
  readonly #scheduler: Scheduler | undefined;
  #status: 'running' | 'paused' | 'down' = 'down';
  #hasPower = true;
  #life = 0;
  /** On its own clock. */
  #pausedAtUs = 0;
  #isAsleep = false;
  #isStarved = false;
  /** True while the observer inspects the process; its calls take no virtual time. */
  #isObserved = false;
  #usesPromises = false;
  #busyUntilUs = 0;
  /** Summed over all incarnations. */
  #workedUs = 0;
  #effectsUntilDeath = 0;
  #deathByEffect: (() => void) | undefined;
  #draws = 0;
  #timers = 0;
  /** Callbacks that wait for `resume`, or for a long callback to end. */
  #backlog: Waiting[] = [];

  constructor(simulation: Simulation, id: number, settings: ProcessSettings) {
    this.id = id;
    this.name = settings.name;
    this.zone = settings.zone;
    this.#simulation = simulation;
    this.#settings = settings;
    this.#lateness = simulation.stream('timers');
    const { schedulingDelays: delays } = settings;
    this.#scheduler = delays && new Scheduler(delays, simulation.stream('scheduler').sequence(id));
    this.clock = new SimClock(simulation.queue, settings.clock);
    this.disk = new SimDisk({
      schedule: (delayUs, run) => void this.schedule(delayUs, 'disk', run),
      decide: (call) => settings.decideDisk(this, call),
      admit: () => this.admitEffect(),
    });
  }

  get status(): 'running' | 'paused' | 'down' {
    return this.#status;
  }

  /**
   * False from a power failure until the next start: the machine sends nothing, not even a reset.
   */
  get hasPower(): boolean {
    return this.#hasPower;
  }

  /** The incarnation number, incremented by each start. */
  get life(): number {
    return this.#life;
  }

  get usesPromises(): boolean {
    return this.#usesPromises;
  }

  start(): void {
    invariant(this.#status === 'down', 'the process is already started');
    this.#status = 'running';
    this.#hasPower = true;
    this.#life += 1;
    this.#busyUntilUs = 0;
    this.#simulation.network.hostChanged(this);
    this.schedule(0, 'start', () => {
      const ended = this.#settings.program(this.#runtime());
      if (!(ended instanceof Promise)) return;
      this.#usesPromises = true;
      ended.catch((error: unknown) => this.#simulation.rejected(this, error));
    });
  }

  /** Kills the process. Its written data is kept, and its connections are closed. */
  kill(): void {
    if (this.#status === 'down') return;
    this.#end();
    this.disk.kill();
    this.#simulation.network.processKilled(this);
    this.#simulation.ended(this);
  }

  /** Cuts the machine's power. `unsynced` decides what happens to unsynced data. */
  losePower(unsynced: CrashMode): void {
    if (this.#status === 'down') return;
    this.#end();
    this.#hasPower = false;
    const draws = this.#simulation.stream('crash').sequence(this.id, this.#life);
    this.disk.crash(chooseBy(unsynced, draws));
    this.#simulation.network.powerLost(this);
    this.#simulation.ended(this);
  }

  /** Calls `death` just before the process' `effects`-th side effect from now (1: the next). */
  dieAtEffect(effects: number, death: () => void): void {
    this.#effectsUntilDeath = effects;
    this.#deathByEffect = death;
  }

  /** Undoes `dieAtEffect`. */
  disarm(): void {
    this.#deathByEffect = undefined;
  }

  /** Denies it CPU time until `resume`. As `Timers` specifies, late timers then run last. */
  starve(): void {
    this.pause();
    this.#isStarved ||= this.#status === 'paused';
  }

  /** Pauses the process until `resume`. Its clock keeps running. */
  pause(): void {
    if (this.#status !== 'running') return;
    this.#status = 'paused';
    this.#pausedAtUs = this.clock.monotonicUs();
  }

  resume(): void {
    if (this.#status !== 'paused' || this.#isAsleep) return;
    this.#status = 'running';
    this.heldUpUs += this.clock.monotonicUs() - this.#pausedAtUs;
    if (this.#isStarved) this.#backlog = sorted(this.#backlog, ({ what }) => what !== 'timer');
    else this.#shuffleBacklog();
    this.#isStarved = false;
    if (this.#backlog.length > 0) this.#drainLater();
  }

  /**
   * Suspends its machine until `wake`. The monotonic clock stops; `wallRuns` is for the wall clock.
   */
  sleep(wallRuns: boolean): void {
    if (this.#status === 'down' || this.#isAsleep) return;
    this.#isAsleep = true;
    this.clock.stop(wallRuns);
    this.pause();
  }

  wake(): void {
    if (!this.#isAsleep) return;
    this.#isAsleep = false;
    this.clock.proceed();
    this.resume();
  }

  get isAsleep(): boolean {
    return this.#isAsleep;
  }

  /** False if the calling code belongs to a dead process. Counts towards `dieAtEffect`. */
  admitEffect(): boolean {
    if (this.#status === 'down') return false;
    if (this.#deathByEffect === undefined) return true;
    this.#effectsUntilDeath -= 1;
    if (this.#effectsUntilDeath > 0) return true;
    const death = this.#deathByEffect;
    this.#deathByEffect = undefined;
    death();
    return false;
  }

  /**
   * Advances the time within the current callback. Its later effects are delayed accordingly, and
   * incoming events wait.
   */
  work(forUs: number): void {
    if (this.#status === 'down' || this.#isObserved) return;
    if (this.clock.aheadUs === 0) this.show();
    this.clock.aheadUs += forUs;
    this.#workedUs += forUs;
  }

  /**
   * Shows the process to the observer during a callback, before time advances or others see its
   * effects.
   */
  show(): void {
    if (this.#isObserved) return;
    this.#isObserved = true;
    this.#simulation.tickWithin(this);
    this.#isObserved = false;
  }

  /** Schedules a callback in this incarnation of the process, after `delayUs` of virtual time. */
  schedule(delayUs: number, what: string, run: () => void): SimEvent {
    return this.#simulation.queue.schedule(delayUs + this.clock.aheadUs, run, this, what);
  }

  /** Draws how late its next timer fires. */
  nextLatenessUs(): number {
    const { timerLatenessUsMax: usMax } = this.#settings;
    this.#timers += 1;
    return usMax === 0 ? 0 : this.#lateness.between(0, usMax, this.id, this.#timers);
  }

  /** Runs a callback in incarnation `life` now, or once the process is no longer paused or busy. */
  enter(life: number, what: string, run: () => void): void {
    if (life !== this.#life || this.#status === 'down') return;
    const { nowUs } = this.#simulation.queue;
    const delayUs = this.#scheduler?.delayUs(nowUs) ?? 0;
    if (delayUs > 0) this.#busyUntilUs = Math.max(this.#busyUntilUs, nowUs + delayUs);
    const isBusy = this.#busyUntilUs > nowUs;
    if (this.#status === 'running' && !isBusy && this.#backlog.length === 0) {
      this.#call(what, run);
      return;
    }
    this.#backlog.push({ what, run });
    if (this.#backlog.length === 1 && this.#status === 'running') this.#drainLater();
  }

  #call(what: string, run: () => void): void {
    if (this.callbackUs > 0) this.#busyUntilUs = this.#simulation.queue.nowUs + this.callbackUs;
    this.#charge(CALLBACK_US);
    const { around } = this;
    this.#simulation.step(this, what, around === undefined ? run : around.bind(undefined, run));
  }

  /** Queues the work of its side of a handshake. */
  shakeHands(): void {
    if (this.cpuPercent === undefined) return;
    this.enter(this.#life, 'handshake', () => this.#charge(HANDSHAKE_US));
  }

  /** Delays its next callback by the time that this much CPU takes at its share. */
  #charge(cpuUs: number): void {
    if (this.cpuPercent === undefined) return;
    const fromUs = Math.max(this.#busyUntilUs, this.#simulation.queue.nowUs);
    this.#busyUntilUs = fromUs + Math.ceil((cpuUs * 100) / this.cpuPercent);
  }

  /** Ends the current callback, and returns the time that it took. */
  endWork(): number {
    const aheadUs = this.clock.endWork();
    if (aheadUs > 0) this.#busyUntilUs = this.#simulation.queue.nowUs + aheadUs;
    return aheadUs;
  }

  #drainLater(): void {
    const life = this.#life;
    const { queue } = this.#simulation;
    queue.schedule(Math.max(0, this.#busyUntilUs - queue.nowUs), () => {
      if (life !== this.#life || this.#status !== 'running') return;
      // A pause can leave two drain events. The other one continues once its callback has ended.
      if (this.#busyUntilUs > queue.nowUs) return;
      const next = this.#backlog.shift();
      if (next !== undefined) this.#call(next.what, next.run);
      if (life === this.#life && this.#status === 'running' && this.#backlog.length > 0) {
        this.#drainLater();
      }
    });
  }

  /** Client requests have their own connections, so half of the time they are handled first. */
  #shuffleBacklog(): void {
    const stream = this.#simulation.stream('resume');
    if (!stream.chance([1, 2], this.id, this.#simulation.queue.nowUs)) return;
    this.#backlog = sorted(this.#backlog, ({ what }) => what === 'request');
  }

  #end(): void {
    this.#status = 'down';
    this.#isAsleep = false;
    this.#isStarved = false;
    this.clock.proceed();
    this.#backlog = [];
    this.#deathByEffect = undefined;
    this.callbackUs = 0;
    this.cpuPercent = undefined;
  }

  #runtime(): Runtime {
    const life = this.#life;
    const { network, queue } = this.#simulation;
    return {
      clock: this.clock,
      timers: processTimers(this, queue),
      random: this.#makeRandom(life),
      network: network.portOf(this),
      disk: this.disk,
      crypto: this.#makeCrypto(),
      processor: { usedUs: () => this.#workedUs },
      log: this.#makeLog(),
    };
  }

  #makeRandom(life: number): Random {
    const stream = this.#simulation.stream('process');
    const uint32 = (): number => stream.uint32(this.id, life, (this.#draws += 1));
    return {
      uint32,
      bytes: (length) => {
        const bytes = new Uint8Array(length);
        for (let i = 0; i < length; i += 1) bytes[i] = uint32() >>> 24;
        return bytes;
      },
    };
  }

  /** Real scrypt, which completes after a realistic virtual delay. */
  #makeCrypto(): Crypto {
    return {
      scrypt: (secret, salt, length, cost, done) => {
        const { N, r, p } = cost;
        let key = new Uint8Array(0);
        let error: SystemError | undefined;
        try {
          const memory = { maxmem: 256 * N * r };
          key = new Uint8Array(scryptSync(secret, salt, length, { N, r, p, ...memory }));
        } catch (cause) {
          error = new SystemError('EINVAL', cause instanceof Error ? cause.message : 'bad cost');
        }
        const delayUs = Math.ceil(N * r * p * SCRYPT_US);
        this.schedule(delayUs, 'scrypt', () => done(error, key));
      },
    };
  }

  #makeLog(): Log {
    return {
      write: (level, message) => {
        if (level === 'warn' || level === 'error') this.#simulation.note(this, message);
      },
    };
  }
}

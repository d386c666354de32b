/** The public types for running a user's own service. See docs/testing-a-service.md. */

/** The rows of the origin as they are now, without latency. For invariants. */
export interface OriginView<Row = unknown> {
  peek(key: string): Row | undefined;
  rows(): Map<string, Row>;
}

/**
 * A simulated database that all instances share, with the latency, capacity and failures of the
 * scenario's `origin`. A call takes effect at some moment before it returns, also if its instance
 * is killed meanwhile. A call that rejects may have taken effect. Rows are copied with
 * `structuredClone`.
 */
export interface SimulatedOrigin<Row = unknown> extends OriginView<Row> {
  get(key: string): Promise<Row | undefined>;
  set(key: string, row: Row): Promise<void>;
  delete(key: string): Promise<void>;
  /**
   * A transaction on one row. Resolves to the new row. If `change` throws, the row stays as it
   * was, and the call rejects with that error.
   */
  update(key: string, change: (row: Row | undefined) => Row): Promise<Row>;
}

/**
 * Fails the run unless `condition` is truthy, even if the service catches the error.
 *
 * @param key what the report shows the commands for: keys, or values such as a job id.
 * Default: those that `message` mentions.
 */
export type Invariant = (
  condition: unknown,
  message?: string,
  key?: string | readonly string[],
) => void;

/** The argument of `always`. */
export interface InvariantContext<State = Record<string, unknown>, Row = unknown> {
  readonly origin: OriginView<Row>;
  /** The result of the option `state`: one object for all instances, new for each run. */
  readonly state: State;
  readonly invariant: Invariant;
}

/** The argument of `service`, `drive` and `atEnd`. */
export interface ServiceContext<
  State = Record<string, unknown>,
  Row = unknown,
> extends InvariantContext<State, Row> {
  /** `host:port` of each node, as `connect` and cluster clients take them. */
  readonly seeds: string[];
  /** `host:port` of each proxy, for non-cluster clients. Empty unless `cluster.proxies` is set. */
  readonly proxies: string[];
  /** `http://host:port` of each instance that had begun to listen when the function was called. */
  readonly urls: string[];
  /** `i1`, `i2` and so on, as in the timeline. */
  readonly name: string;
  /** From 0. */
  readonly index: number;
  /** How often this instance has been restarted. */
  readonly restarts: number;
  readonly origin: SimulatedOrigin<Row>;
  /** Aborted when the scenario's time is over. The function must then return. */
  readonly signal: AbortSignal;
  /** Resolves when `signal` is aborted. */
  readonly stopped: Promise<void>;
  /** Waits in virtual time, as any other timer does. */
  readonly sleep: (ms: number) => Promise<void>;
}

/** `outage`: a machine loses power until the scenario ends. `lose-reply`: as in the timeline. */
export type RandomFaultKind = 'crash' | 'pause' | 'partition' | 'outage' | 'lose-reply';

export interface RandomFaults {
  /** Default: all. */
  readonly kinds?: readonly RandomFaultKind[] | undefined;
  /** Selectors, as in the timeline. Default: `instances`, `nodes` and `proxies`. */
  readonly who?: string | readonly string[] | undefined;
  /** Faults to draw for each run. Default: one for every two seconds. */
  readonly count?: number | undefined;
}

export type Severity = 'fail' | 'warn' | 'off';

/** The invariants that every service gets. Default: `fail` with `entry`, and `warn` with `service`. */
export interface Liveness {
  /** No command or HTTP request waits longer than `withinMs`. */
  readonly hangs?: Severity | undefined;
  /** Calls succeed again within `withinMs` after the last fault. */
  readonly recovery?: Severity | undefined;
  /** In virtual time. Default: 20,000. */
  readonly withinMs?: number | undefined;
}

export interface ServiceOptions<State = Record<string, unknown>, Row = unknown> extends TestOptions<
  State,
  Row
> {
  /** One instance of the service. It is called again whenever the instance restarts. */
  service(context: ServiceContext<State, Row>): unknown;
}

export type ProgramOptions<State = Record<string, unknown>, Row = unknown> = TestOptions<
  State,
  Row
> & {
  /** The program that each instance runs: a path from the working directory, or a file URL. */
  readonly entry?: string | URL;
  /** Added to its environment. A value can refer to the cluster's variables, as in `${REDIS_URL}`. */
  readonly env?: Readonly<Record<string, string | number | undefined>>;
} & ({ readonly entry: string | URL } | { readonly setup: string | URL });

export interface TestOptions<State = Record<string, unknown>, Row = unknown> {
  /**
   * Sends requests to the instances, from a process that no fault hits. It starts when they listen,
   * and they are stopped after it has returned.
   */
  drive?(context: ServiceContext<State, Row>): unknown;
  /** A module whose exports are further options, such as `drive`. */
  readonly setup?: string | URL;
  /** The number of processes to spread the seeds over. Functions must then come from `setup`. */
  readonly jobs?: number;
  readonly liveness?: Liveness;
  /** Lets a run pass that got no successful reply, or whose work is unfinished. Default: false. */
  readonly allowVacuous?: boolean;
  /** Creates the test's own records, which the instances share and which survive their crashes. */
  state?(): State;
  /** The rows that the origin has at the start. */
  readonly origin?: Readonly<Record<string, Row>>;
  /** Synchronous. Called after each event of an instance and each change in the origin. */
  always?(context: InvariantContext<State, Row>): unknown;
  /** Called in a process of its own, once the instances have ended and the cluster is healthy. */
  atEnd?(context: ServiceContext<State, Row>): unknown;
  /** Adds faults that are drawn from the seed to those of the timeline. Default: none. */
  readonly randomFaults?: boolean | RandomFaults;
  /** Whether to rerun a failing seed, to find the faults that it needs. Default: true. */
  readonly shrink?: boolean;
  /** The real time after which an instance that does not yield is stopped. Default: 5,000, or 30,000 with `entry`. */
  readonly spinTimeoutMs?: number;
  /** Abandons the simulation, which then rejects. Pass the test's signal. */
  readonly signal?: AbortSignal;
}

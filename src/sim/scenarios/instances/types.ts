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

/** The argument of `service` and `atEnd`. */
export interface ServiceContext<
  State = Record<string, unknown>,
  Row = unknown,
> extends InvariantContext<State, Row> {
  /** `host:port` of each node, as `connect` and cluster clients take them. */
  readonly seeds: string[];
  /** `host:port` of each proxy, for non-cluster clients. Empty unless `cluster.proxies` is set. */
  readonly proxies: string[];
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

export type RandomFaultKind = 'crash' | 'pause' | 'partition';

export interface RandomFaults {
  /** Default: all. */
  readonly kinds?: readonly RandomFaultKind[] | undefined;
  /** Selectors, as in the timeline. Default: `instances`, `nodes` and `proxies`. */
  readonly who?: string | readonly string[] | undefined;
  /** Faults to draw for each run. Default: one for every two seconds. */
  readonly count?: number | undefined;
}

export interface ServiceOptions<State = Record<string, unknown>, Row = unknown> {
  /** One instance of the service. It is called again whenever the instance restarts. */
  service(context: ServiceContext<State, Row>): unknown;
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
  /** The real time after which an instance that does not yield is stopped. Default: 5,000. */
  readonly spinTimeoutMs?: number;
  /** Abandons the simulation, which then rejects. Pass the test's signal. */
  readonly signal?: AbortSignal;
}

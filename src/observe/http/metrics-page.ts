/**
 * The metrics page, in Prometheus's text format or OpenMetrics.
 *
 * It is rendered in short steps, between which the process serves clients. Concurrent scrapes share
 * one page, which is rendered at most once a second.
 */
import { setImmediate as otherWork } from 'node:timers/promises';
import { collectDefaultMetrics, Registry } from '@prometheus-io/client';
import type { Metric, MetricSteps } from '../../model/index.ts';
import { measureLoopLag } from './loop-lag.ts';
import { MetricsText, type TextMetric, type TextSample } from './metrics-text.ts';
import { isSameToken } from '../../rpc/index.ts';

/** The response to a scrape. */
export interface Page {
  readonly contentType: string;
  readonly text: string;
}

export interface MetricsPageOptions {
  readonly role: 'node' | 'meta';
  /** The version of cachectl. */
  readonly version: string;
  /** A bearer token that grants read access to metrics only. */
  readonly token: string | undefined;
  /** Also accepted, during a rotation. */
  readonly altToken?: string | undefined;
  /** What killed the previous process; undefined after a clean exit or on the first start. */
  readonly death: string | undefined;
}

const KEPT_MS = 1000;
const NEVER_MS = 2 ** 31 - 1;
/** The longest that a step delays clients. */
const STEP_MS = 0.25;
/** Samples written between two clock checks. */
const STEP_SAMPLES = 100;

/** Default metrics of the library that are slow with many connections, or redundant. */
const LEFT_OUT = [
  'nodejs_eventloop_utilization_histogram',
  'process_open_fds',
  'nodejs_active_resources',
  'nodejs_active_resources_total',
  'nodejs_active_handles',
  'nodejs_active_handles_total',
  'nodejs_active_requests',
  'nodejs_active_requests_total',
];

interface Made {
  readonly atMs: number;
  readonly text: Promise<string>;
}

export class MetricsPage {
  readonly #read: () => MetricSteps;
  readonly #tokens: readonly string[];
  readonly #process = new Registry();
  readonly #always: readonly Metric[];
  readonly #made = new Map<string, Made>();

  constructor(read: () => MetricSteps, options: MetricsPageOptions) {
    const { role, version, token, altToken, death } = options;
    this.#read = read;
    this.#tokens = [token, altToken].filter((it) => it !== undefined);
    const one = { type: 'gauge', help: 'Always 1.' } as const;
    const info = {
      ...one,
      name: 'cachectl_build_info',
      samples: [{ value: 1, labels: { role, version } }],
    };
    const died = {
      ...one,
      name: 'cachectl_previous_process_died',
      samples: [{ value: 1, labels: { cause: death ?? '' } }],
    };
    this.#always = death === undefined ? [info] : [info, died];
    collectDefaultMetrics({
      register: this.#process,
      // These intervals determine how often an idle process is woken.
      eventLoopMonitoringPrecision: NEVER_MS,
      eventLoopUtilizationTimeout: 1000,
    });
    measureLoopLag(this.#process);
    for (const name of LEFT_OUT) this.#process.removeSingleMetric(name);
  }

  /** Whether a token is required. */
  get isGuarded(): boolean {
    return this.#tokens.length > 0;
  }

  /** Whether an `Authorization` header has the token for metrics. */
  admits(authorization: string | undefined): boolean {
    const [scheme, given] = (authorization ?? '').split(' ');
    if (scheme.toLowerCase() !== 'bearer') return false;
    return given !== undefined && this.#tokens.some((token) => isSameToken(given, token));
  }

  /** @param accept the request's `Accept` header */
  async answer(accept: string | undefined): Promise<Page> {
    const isOpen = accept?.includes('application/openmetrics-text') === true;
    const contentType = isOpen
      ? Registry.OPENMETRICS_CONTENT_TYPE
      : Registry.PROMETHEUS_CONTENT_TYPE;
    const nowMs = performance.now();
    let made = this.#made.get(contentType);
    if (made === undefined || nowMs - made.atMs > KEPT_MS) {
      made = { atMs: nowMs, text: this.#write(isOpen) };
      this.#made.set(contentType, made);
    }
    return { contentType, text: await made.text };
  }

  async #write(isOpen: boolean): Promise<string> {
    const text = new MetricsText(isOpen);
    let begunMs = performance.now();
    const endStep = async (): Promise<void> => {
      if (performance.now() - begunMs < STEP_MS) return;
      await otherWork();
      begunMs = performance.now();
    };
    const add = async (metric: TextMetric): Promise<void> => {
      text.begin(metric);
      for (const [index, sample] of metric.samples.entries()) {
        if (index % STEP_SAMPLES === STEP_SAMPLES - 1) await endStep();
        text.add(sample);
      }
      await endStep();
    };
    for (const metric of this.#always) await add(metric);
    for (const metric of this.#read()) {
      if (metric === undefined) await endStep();
      else await add(metric);
    }
    for (const { name } of this.#process.getMetricsAsArray()) {
      const metric = await this.#process.getSingleMetric(name)?.get();
      if (metric !== undefined) await add(ofLibrary(metric));
    }
    return text.end();
  }
}

/** A metric in the library's format. */
interface LibraryMetric extends Omit<TextMetric, 'samples'> {
  readonly values: ReadonlyArray<TextSample & { readonly metricName?: string }>;
}

function ofLibrary({ name, type, help, values }: LibraryMetric): TextMetric {
  const samples = values.map(({ value, labels, metricName }) => ({
    value,
    labels,
    ...(metricName === undefined ? {} : { part: metricName.slice(name.length + 1) }),
  }));
  // `promtool check metrics` rejects names that end with their type.
  return { name: name.replace(new RegExp(`_${type}$`), ''), type, help, samples };
}

/**
 * Measures the CPU time of tenants that have a CPU quota, or a lower priority than some other
 * tenant. For the others it never reads a clock.
 *
 * Time is charged to the tenant that was entered last. A connection that tenants share is thus
 * divided by request, and nested work is not counted twice.
 *
 * While the node executes, new requests wait in their sockets, where fair queueing cannot see them.
 * So a long span is also charged as a delay if a tenant of higher priority is served right after
 * it: see `priority-debt.ts`.
 */
import type { Runtime } from '../../base/runtime/index.ts';
import type { TenantState } from './tenant-state.ts';

/** Fair queueing ends a client's turn well before this, unless one command or slice is slow. */
const LONG_SPAN_US = 500;
/** How long after a span a request counts as delayed by it. Covers a client's round trip. */
const DELAY_WINDOW_MS = 10;
/** Reading the process's CPU time is a system call, so a reading is reused for this long. */
const READ_AGAIN_US = 1000;

interface Span {
  readonly tenant: TenantState;
  readonly durationUs: number;
}

export class CpuMeter {
  /** Whether `served` has anything to do. */
  hasRecentSpans = false;
  readonly #runtime: Pick<Runtime, 'clock' | 'processor' | 'timers'>;
  /** Long spans that have not delayed anyone so far. */
  readonly #recent = new Set<Span>();
  #tenant: TenantState | undefined;
  #sinceUs = 0;
  #isAdmitted = false;
  #isBackground = false;
  /** The last reading of the process's CPU time, and when it was taken. */
  #usedUs = 0;
  #readAtUs = -Infinity;

  constructor(runtime: Pick<Runtime, 'clock' | 'processor' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** The monotonic time up to which the entered tenant has been charged. */
  get nowUs(): number {
    return this.#sinceUs;
  }

  /** Charges the time from now on to this tenant. Returns the previous one, to be entered again. */
  enter(tenant: TenantState | undefined): TenantState | undefined {
    const previous = this.#tenant;
    const next = tenant?.isMetered === true ? tenant : undefined;
    if (next !== previous) this.#switchTo(next);
    return previous;
  }

  /** Charges the current tenant's time so far. */
  flush(): void {
    this.#switchTo(this.#tenant);
  }

  /** Records that the current span executes admitted work, which is charged in full. */
  admitted(): void {
    this.#isAdmitted = true;
  }

  /** Records that the current span is for a background client, and so is paid from spare quota. */
  inBackground(): void {
    this.#isBackground = true;
  }

  /** Call when a request of this tenant is admitted. It has waited for at most one span. */
  served(tenant: TenantState): void {
    let longest: Span | undefined;
    for (const span of this.#recent) {
      const isLonger = span.durationUs > (longest?.durationUs ?? 0);
      if (isLonger && span.tenant.weight < tenant.weight) longest = span;
    }
    if (longest === undefined) return;
    const nowUs = this.#runtime.clock.monotonicUs();
    longest.tenant.priorityDebt.add(tenant, longest.durationUs, nowUs);
    this.#forget(longest);
  }

  #switchTo(next: TenantState | undefined): void {
    const { clock, processor } = this.#runtime;
    const nowUs = clock.monotonicUs();
    let durationUs = nowUs - this.#sinceUs;
    if (nowUs - this.#readAtUs > READ_AGAIN_US) {
      const usedUs = processor.usedUs();
      // Time in which the process had no CPU does not count.
      durationUs = Math.min(durationUs, usedUs - this.#usedUs);
      this.#usedUs = usedUs;
      this.#readAtUs = nowUs;
    }
    if (this.#tenant !== undefined) this.#charge(this.#tenant, durationUs, nowUs);
    this.#tenant = next;
    this.#sinceUs = nowUs;
    this.#isAdmitted = this.#isBackground = false;
  }

  #charge(tenant: TenantState, durationUs: number, nowUs: number): void {
    // Refusals add no debt, or a background client's retries could keep it out for ever.
    if (this.#isBackground) tenant.chargeBackgroundCpu(this.#isAdmitted ? durationUs : 0, nowUs);
    else if (this.#isAdmitted) tenant.cpuQuota?.charge(durationUs, nowUs);
    else tenant.cpuQuota?.chargeOverhead(durationUs, nowUs);
    if (!tenant.isOutranked || durationUs < LONG_SPAN_US) return;
    const span = { tenant, durationUs };
    this.#recent.add(span);
    this.hasRecentSpans = true;
    tenant.priorityDebt.unsettledUs += durationUs;
    const { timers } = this.#runtime;
    // The second timer lets the event loop read its sockets, even if the first one was late.
    timers.after(DELAY_WINDOW_MS, () => timers.after(1, () => this.#forget(span)));
  }

  #forget(span: Span): void {
    if (this.#recent.delete(span)) span.tenant.priorityDebt.unsettledUs -= span.durationUs;
    this.hasRecentSpans = this.#recent.size > 0;
  }
}

/**
 * Limits concurrent calls per node, and queues the rest. A burst of reads then takes longer instead
 * of falling through to the source. Urgent calls, which others wait for, go first.
 *
 * A call that was queued for too long is rejected: its node cannot keep up.
 */
import { CachectlError } from '../../model/errors.ts';
import { Queue, type Clock } from '../../base/runtime/index.ts';

export class Gates {
  readonly #clock: Clock;
  readonly #callsMax: number;
  readonly #waitMsMax: number;
  readonly #byNode = new Map<string, Gate>();

  /** @param callsMax limit for calls in flight to one node */
  constructor(clock: Clock, callsMax: number, waitMsMax: number) {
    this.#clock = clock;
    this.#callsMax = callsMax;
    this.#waitMsMax = waitMsMax;
  }

  /** @param call has to settle, or throw */
  pass<T>(
    node: string,
    isUrgent: boolean,
    call: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T> {
    let gate = this.#byNode.get(node);
    if (gate === undefined) {
      gate = new Gate(this.#callsMax);
      this.#byNode.set(node, gate);
    }
    const { leave, enter } = gate;
    const enteredUs = this.#clock.monotonicUs();
    return new Promise<T>((resolve, reject) => {
      const fail = (error: unknown): void => {
        leave();
        // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- it is what was caught
        reject(error);
      };
      const start = (): void => {
        const waitedMs = (this.#clock.monotonicUs() - enteredUs) / 1000;
        if (waitedMs > this.#waitMsMax) {
          const message = `${node}: too many calls are in flight; this one was queued for ${Math.round(waitedMs)} ms`;
          fail(new CachectlError('ERR_CACHECTL_OVERLOADED', message));
          return;
        }
        try {
          call((value) => {
            leave();
            resolve(value);
          }, fail);
        } catch (error) {
          fail(error);
        }
      };
      enter(start, isUrgent);
    });
  }
}

class Gate {
  readonly #max: number;
  #inFlight = 0;
  #isLetting = false;
  readonly #urgent = new Queue<() => void>();
  readonly #waiting = new Queue<() => void>();

  constructor(max: number) {
    this.#max = max;
  }

  readonly enter = (start: () => void, isUrgent: boolean): void => {
    if (this.#inFlight < this.#max) {
      this.#inFlight++;
      start();
    } else {
      (isUrgent ? this.#urgent : this.#waiting).push(start);
    }
  };

  readonly leave = (): void => {
    this.#inFlight--;
    // A call may settle synchronously. Do not start the following ones recursively.
    if (this.#isLetting) return;
    this.#isLetting = true;
    while (this.#inFlight < this.#max) {
      const next = this.#urgent.take() ?? this.#waiting.take();
      if (next === undefined) break;
      this.#inFlight++;
      next();
    }
    this.#isLetting = false;
  };
}

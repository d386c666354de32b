/** Controls a client process under a fixed-rate load: see `steady-client.ts`. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { phaseSchema, type ClientPlan, type Phase } from './steady-plan.ts';

const CATCH_UP_SECONDS_MAX = 30;
const CAUGHT_UP_MS = 20;

export class SteadyClient {
  readonly #child = fork(join(import.meta.dirname, 'steady-client.ts'));

  constructor(plan: ClientPlan) {
    this.#child.send(plan);
    this.#child.on('exit', (code) => {
      if (code !== 0) throw new Error('the client has ended early');
    });
  }

  /** Ends the current phase, and returns its results. */
  async phase(isLast = false): Promise<Phase> {
    const answer = once(this.#child, 'message');
    this.#child.send(isLast ? 'end' : 'next');
    const messages: unknown[] = await answer;
    return phaseSchema.parse(messages[0]);
  }

  /** Waits until it keeps up with its schedule, after connecting and compiling. */
  async untilCaughtUp(): Promise<void> {
    for (let second = 0; second < CATCH_UP_SECONDS_MAX; second++) {
      await sleep(1000);
      const { p50 } = await this.phase();
      if (second > 0 && p50 < CAUGHT_UP_MS) return;
    }
    process.stderr.write(
      'The client has not caught up: this machine does not take so many operations a second.\n',
    );
  }
}

/**
 * `CLIENT PAUSE`: blocks all commands, or those that write or publish, for a while. Meanwhile
 * nothing expires or is evicted.
 */
import type { Runtime } from '../../base/runtime/index.ts';
import type { Engine } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';

export interface PauseHost {
  readonly nowMs: number;
  readonly engine: Engine;
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly blocked: { resumeAll(reason: 'pause'): void };
}

export class Pause {
  #untilMs = 0;
  #isForAll = false;
  readonly #node: PauseHost;

  constructor(node: PauseHost) {
    this.#node = node;
  }

  get isOn(): boolean {
    return this.#untilMs !== 0;
  }

  /** An existing pause is never shortened. */
  begin(untilMs: number, isForAll: boolean): void {
    this.#isForAll = isForAll || (this.isOn && this.#isForAll);
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    this.#node.engine.sweep.isPaused = true;
  }

  /** Whether the command has to wait; its client is then blocked. */
  blocks(call: Call, command: Command): boolean {
    if (this.#node.nowMs >= this.#untilMs || command.spec.ignoresPause === true) return false;
    const executed = command.isExec ? call.session.transaction : undefined;
    const { writesOrPublishes } = executed?.isBroken === false ? executed : command;
    if (!this.#isForAll && !writesOrPublishes) return false;
    call.session.block({ reason: 'pause', request: call.keep() });
    return true;
  }

  /** Call periodically: ends the pause when its time is up. */
  tick(): void {
    if (this.isOn && this.#node.nowMs >= this.#untilMs) this.end();
  }

  /** Paused clients resume in a later turn. */
  end(): void {
    this.#untilMs = 0;
    this.#node.engine.sweep.isPaused = false;
    this.#node.runtime.timers.defer(() => this.#node.blocked.resumeAll('pause'));
  }
}

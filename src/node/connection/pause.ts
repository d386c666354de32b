/**
 * `CLIENT PAUSE`: blocks all commands, or those that write or publish, for a while. Meanwhile
 * nothing expires or is evicted. It also blocks writes to locked keys: see `KeyHolds`.
 */
import type { Engine } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { KeyHolds } from '../exec/key-holds.ts';

export interface PauseHost {
  readonly nowMs: number;
  readonly engine: Engine;
  readonly longCommands: { readonly stores: { readonly holds: KeyHolds } };
  readonly blocked: { resumeAll(reason: 'pause'): void };
}

export class Pause {
  #untilMs = 0;
  #isForAll = false;
  readonly #node: PauseHost;

  constructor(node: PauseHost) {
    this.#node = node;
  }

  /** Whether any command may have to block. */
  get isOn(): boolean {
    return this.#isForClients() || this.#node.longCommands.stores.holds.isUsed;
  }

  #isForClients(): boolean {
    return this.#untilMs !== 0;
  }

  /** An existing pause is never shortened. */
  begin(untilMs: number, isForAll: boolean): void {
    this.#isForAll = isForAll || (this.#isForClients() && this.#isForAll);
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    this.#node.engine.sweep.isPaused = true;
  }

  /** Whether the command has to wait; its client is then blocked. */
  blocks(call: Call, command: Command): boolean {
    const reason = this.#reasonFor(call, command);
    if (reason !== undefined) call.session.block({ reason, request: call.keep() });
    return reason !== undefined;
  }

  #reasonFor(call: Call, command: Command): 'pause' | 'key-lock' | undefined {
    const { fullName } = command;
    const executed = fullName === 'exec' ? call.session.transaction : undefined;
    const { writesOrPublishes } = executed?.isBroken === false ? executed : command;
    const isPaused = this.#node.nowMs < this.#untilMs && fullName !== 'client|unpause';
    if (isPaused && (this.#isForAll || writesOrPublishes)) return 'pause';
    const { holds } = this.#node.longCommands.stores;
    return holds.holds(call, writesOrPublishes, executed === undefined ? command : undefined)
      ? 'key-lock'
      : undefined;
  }

  /** Call periodically: ends the pause when its time is up. */
  tick(): void {
    if (this.#isForClients() && this.#node.nowMs >= this.#untilMs) this.end();
  }

  /** Resumes all paused clients. */
  end(): void {
    this.#untilMs = 0;
    this.#node.engine.sweep.isPaused = false;
    this.#node.blocked.resumeAll('pause');
  }
}

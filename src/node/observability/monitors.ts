/**
 * `MONITOR`: streams each executed command to subscribed clients, in Redis' format.
 *
 * Admin commands, internal commands and secrets are left out. A monitor that reads too slowly is
 * disconnected, like any other client.
 */
import { formatAddress } from '../../model/index.ts';
import { OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { isSecretArgument, REDACTED } from '../exec/secret-arguments.ts';
import type { Session } from '../connection/session.ts';

/** Longer arguments are truncated: formatting them would stall other clients. */
const ARGUMENT_BYTES_MAX = 16 * 1024;
/** So is the list of arguments, once the line has this size. */
const LINE_BYTES_MAX = 4 * 1024 * 1024;

/** What each byte is shown as. */
const SHOWN = Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  const short = '\\"\n\r\t\b\x07'.indexOf(character);
  if (short >= 0) return `\\${'\\"nrtba'[short]}`;
  return byte >= 0x20 && byte < 0x7f ? character : `\\x${byte.toString(16).padStart(2, '0')}`;
});

export interface MonitorsHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly scripts: { readonly isRunning: boolean };
  /** Called when a monitor is added or removed. */
  updateTiming(): void;
}

export class Monitors {
  readonly #node: MonitorsHost;
  readonly #sessions = new Set<Session>();

  constructor(node: MonitorsHost) {
    this.#node = node;
  }

  get isUsed(): boolean {
    return this.#sessions.size > 0;
  }

  has(session: Session): boolean {
    return this.#sessions.has(session);
  }

  add(session: Session): void {
    this.#sessions.add(session);
    this.#node.updateTiming();
  }

  /** Call when the client has disconnected or was reset. */
  remove(session: Session): void {
    if (this.#sessions.delete(session)) this.#node.updateTiming();
  }

  /** Call when a command has been executed or started. */
  executed(call: Call, { spec: { name, flags } }: Command): void {
    if (flags.includes('admin') || flags.includes('skip_monitor')) return;
    // The `EXEC` was blocked, and will run again.
    if (name === 'exec' && call.session.transaction !== undefined) return;
    this.notify(call);
  }

  /** Call when a proxy sends a command to a node. A script reports itself only where it runs. */
  forwarded(call: Call, command: Command): void {
    if (command.isScript) this.notify(call);
    else this.executed(call, command);
  }

  notify(call: Call): void {
    const { runtime, scripts } = this.#node;
    const seconds = (runtime.clock.wallUs() / 1_000_000).toFixed(6);
    const { session } = call;
    const from = scripts.isRunning ? 'lua' : formatAddress(session.connection.remote);
    const line = new OutputBuffer(256);
    addText(line, `+${seconds} [${session.database} ${from}]`);
    let index = 0;
    for (; index < call.count && line.length < LINE_BYTES_MAX; index++)
      addQuoted(line, call, index);
    if (index < call.count) addText(line, ` "... (${call.count - index} more arguments)"`);
    addText(line, '\r\n');
    for (const monitor of this.#sessions)
      monitor.push((out) => out.append(line.bytes, 0, line.length));
  }
}

function addQuoted(line: OutputBuffer, call: Call, index: number): void {
  if (isSecretArgument(call, index)) return addText(line, ` "${REDACTED}"`);
  const start = call.starts[index];
  const end = Math.min(call.ends[index], start + ARGUMENT_BYTES_MAX);
  const more = call.ends[index] - end;
  addText(line, ' "');
  for (let at = start; at < end; at++) addText(line, SHOWN[call.bytes[at]]);
  addText(line, more > 0 ? `... (${more} more bytes)"` : '"');
}

function addText(line: OutputBuffer, text: string): void {
  line.reserve(text.length);
  for (let at = 0; at < text.length; at++) line.bytes[line.length++] = text.charCodeAt(at);
}

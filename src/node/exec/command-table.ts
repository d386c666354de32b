/** Looks up commands by name, without converting the request's bytes to a string. */
import { WORD_BYTES_MAX } from '../request/request.ts';
import { invariant, viewOf } from '../../base/runtime/index.ts';
import type { Command } from './command.ts';

const UPPER_TO_LOWER = 0x20;
const SPELLINGS_BITS = 8;

/** A name of 3 to 8 bytes as a client spelled it: its first and last bytes, which may overlap. */
interface Spelling {
  readonly first: number;
  readonly last: number;
  readonly length: number;
  readonly command: Command | undefined;
}

export class CommandTable {
  readonly commands: readonly Command[];
  readonly #byName: ReadonlyMap<string, Command>;
  readonly #slots: Array<Command | undefined>;
  readonly #names: Uint8Array[];
  readonly #mask: number;
  /** A cache that compares two machine words instead of each letter. */
  readonly #spellings = Array.from({ length: 1 << SPELLINGS_BITS }, (): Spelling => ({
    first: 0,
    last: 0,
    length: 0,
    command: undefined,
  }));

  /** @param renamed the names by which requests find commands, where they differ; empty for none */
  constructor(commands: readonly Command[], renamed?: ReadonlyMap<string, string>) {
    this.commands = commands;
    this.#byName = new Map(this.commands.map((command) => [command.spec.name, command]));
    invariant(this.#byName.size === commands.length, 'a command is in the table twice');
    const size = 1 << Math.ceil(Math.log2(commands.length * 4));
    this.#mask = size - 1;
    this.#slots = Array.from({ length: size }, () => undefined);
    const none = new Uint8Array(0);
    this.#names = this.#slots.map(() => none);
    for (const command of this.commands) {
      const name = renamed?.get(command.spec.name) ?? command.spec.name;
      if (name !== '') this.#add(command, Buffer.from(name));
    }
  }

  /** Commands and subcommands, without containers that have no handler. */
  all(): Command[] {
    return this.withContainers().filter((command) => command.run !== undefined);
  }

  withContainers(): Command[] {
    return this.commands.flatMap((command) => [command, ...command.subcommands.values()]);
  }

  byName(name: string): Command | undefined {
    return this.#byName.get(name.toLowerCase());
  }

  /** The command named by `bytes[start, end)`, ignoring case. */
  find(bytes: Uint8Array, start: number, end: number): Command | undefined {
    const length = end - start;
    if (length < 3 || length > 8) return this.#search(bytes, start, end);
    const view = viewOf(bytes);
    const first = length === 3 ? view.getUint16(start, true) : view.getInt32(start, true);
    const last = length === 3 ? view.getUint8(end - 1) : view.getInt32(end - 4, true);
    const place = Math.imul(first ^ (last << 3), 0x9e37_79b1) >>> (32 - SPELLINGS_BITS);
    const known = this.#spellings[place];
    if (known.first === first && known.last === last && known.length === length)
      return known.command;
    const command = this.#search(bytes, start, end);
    this.#spellings[place] = { first, last, length, command };
    return command;
  }

  #search(bytes: Uint8Array, start: number, end: number): Command | undefined {
    if (end - start > WORD_BYTES_MAX) return undefined;
    let slot = hashName(bytes, start, end) & this.#mask;
    for (;;) {
      const command = this.#slots[slot];
      if (command === undefined || sameName(this.#names[slot], bytes, start, end)) return command;
      slot = (slot + 1) & this.#mask;
    }
  }

  #add(command: Command, name: Uint8Array): void {
    let slot = hashName(name, 0, name.length) & this.#mask;
    while (this.#slots[slot] !== undefined) slot = (slot + 1) & this.#mask;
    this.#slots[slot] = command;
    this.#names[slot] = name;
  }
}

function hashName(bytes: Uint8Array, start: number, end: number): number {
  let hash = end - start;
  for (let at = start; at < end; at++) hash = (hash * 31 + (bytes[at] | UPPER_TO_LOWER)) | 0;
  return hash ^ (hash >>> 7);
}

function sameName(name: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (name.length !== end - start) return false;
  for (let i = 0; i < name.length; i++) {
    const byte = bytes[start + i];
    const lower = byte >= 0x41 && byte <= 0x5a ? byte | UPPER_TO_LOWER : byte;
    if (name[i] !== lower) return false;
  }
  return true;
}

/** A command built by a script. One instance is reused for all calls. */
import {
  LUA_TYPE,
  NUMBER_BYTES_MAX,
  putInteger,
  type HostSteps,
  type LuaMachine,
} from '../../base/lua/index.ts';
import { doubleText } from '../../base/resp/index.ts';
import { invariant, OutputBuffer } from '../../base/runtime/index.ts';
import type { Command } from '../exec/command.ts';
import type { QueuedRequest } from '../exec/transaction.ts';

const ARGUMENTS_INITIAL = 16;
const BYTES_INITIAL = 64 * 1024;

export class ScriptRequest implements QueuedRequest {
  readonly #out = OutputBuffer.borrowing(BYTES_INITIAL, 4 * BYTES_INITIAL);
  #command: Command | undefined;
  starts = new Int32Array(ARGUMENTS_INITIAL);
  ends = new Int32Array(ARGUMENTS_INITIAL);
  argumentCount = 0;
  /** The slot of its keys, in a cluster. */
  slot = 0;

  get argumentBytes(): Uint8Array {
    return this.#out.bytes;
  }

  get command(): Command {
    invariant(this.#command !== undefined, 'the request has no command yet');
    return this.#command;
  }

  set command(command: Command) {
    this.#command = command;
  }

  /** An upper bound on the size of the arguments on the Lua stack. NaN if one is not text. */
  measure(lua: LuaMachine, count: number): number {
    const { heap } = lua;
    let bytes = 0;
    for (let index = 1; index <= count; index++) {
      const slot = lua.slotOf(index);
      const type = heap.typeAt(slot);
      if (type === LUA_TYPE.string) bytes += heap.lengthOf(heap.objectAt(slot));
      else bytes += type === LUA_TYPE.number ? NUMBER_BYTES_MAX : NaN;
    }
    return bytes;
  }

  /** Copies the arguments from the Lua stack, after `measure`. */
  take(lua: LuaMachine, count: number): void {
    this.#begin(count);
    for (let index = 0; index < count; index++) this.#add(lua, index);
  }

  /** The same for megabytes. A script can pass one long string thousands of times. */
  *takeInSteps(lua: LuaMachine, count: number, bytes: number): HostSteps {
    this.#begin(count);
    this.#out.reserve(bytes);
    for (let index = 0; index < count; index++) {
      this.#add(lua, index);
      lua.long.chargeCopy(this.ends[index] - this.starts[index]);
      yield;
    }
  }

  #begin(count: number): void {
    if (count > this.starts.length) {
      this.starts = new Int32Array(count * 2);
      this.ends = new Int32Array(count * 2);
    }
    this.#out.length = 0;
    this.argumentCount = count;
  }

  #add(lua: LuaMachine, index: number): void {
    const { heap } = lua;
    const out = this.#out;
    const slot = lua.slotOf(index + 1);
    this.starts[index] = out.length;
    if (heap.typeAt(slot) === LUA_TYPE.string) {
      const string = heap.objectAt(slot);
      const start = heap.startOf(string);
      out.append(heap.bytes, start, start + heap.lengthOf(string));
    } else {
      this.#addNumber(heap.numberAt(slot));
    }
    this.ends[index] = out.length;
  }

  /** Formats -0 as 0. */
  #addNumber(value: number): void {
    const out = this.#out;
    if (Number.isSafeInteger(value)) {
      out.reserve(NUMBER_BYTES_MAX);
      out.length = putInteger(out.bytes, out.length, value);
      return;
    }
    const text = doubleText(value);
    out.reserve(text.length);
    for (let at = 0; at < text.length; at++) out.bytes[out.length++] = text.charCodeAt(at);
  }

  /** Releases the memory that a large command needed. */
  clear(): void {
    this.#out.clear();
  }
}

/** A command built by a script. One instance is reused for all calls. */
import { LUA_TYPE, NUMBER_BYTES_MAX, putInteger, type LuaMachine } from '../../base/lua/index.ts';
import { doubleText } from '../../base/resp/index.ts';
import { invariant, OutputBuffer } from '../../base/runtime/index.ts';
import type { Command } from '../exec/command.ts';
import type { QueuedRequest } from '../exec/transaction.ts';

const ARGUMENTS_INITIAL = 16;

export class ScriptRequest implements QueuedRequest {
  readonly #out = new OutputBuffer();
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

  /** Copies the arguments from the Lua stack. False if one is neither a string nor a number. */
  take(lua: LuaMachine, count: number): boolean {
    if (count > this.starts.length) {
      this.starts = new Int32Array(count * 2);
      this.ends = new Int32Array(count * 2);
    }
    const { heap } = lua;
    const { starts, ends } = this;
    const out = this.#out;
    out.length = 0;
    this.argumentCount = count;
    for (let index = 0; index < count; index++) {
      const slot = lua.slotOf(index + 1);
      const type = heap.typeAt(slot);
      starts[index] = out.length;
      if (type === LUA_TYPE.string) {
        const string = heap.objectAt(slot);
        const start = heap.startOf(string);
        out.append(heap.bytes, start, start + heap.lengthOf(string));
      } else if (type === LUA_TYPE.number) {
        this.#addNumber(heap.numberAt(slot));
      } else {
        return false;
      }
      ends[index] = out.length;
    }
    return true;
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

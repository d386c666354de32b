/** The request of a `Call`, kept while the call executes the commands of a transaction or script. */
import type { RespVersion } from '../../base/resp/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';

const NO_BYTES = new Uint8Array(0);

/** Reusable, so that a short script allocates none. It does not copy the arguments. */
export class SavedRequest {
  #command: Command | undefined;
  #bytes: Call['bytes'] = NO_BYTES;
  #starts: Call['starts'] = new Int32Array(0);
  #ends: Call['ends'] = this.#starts;
  #count = 0;
  #slot = 0;
  #out: OutputBuffer | undefined;
  #version: RespVersion = 2;

  save(call: Call): void {
    this.#command = call.command;
    this.#bytes = call.bytes;
    this.#starts = call.starts;
    this.#ends = call.ends;
    this.#count = call.count;
    this.#slot = call.slot;
    this.#out = call.out;
    this.#version = call.version;
  }

  restore(call: Call): void {
    call.command = this.#command;
    call.bytes = this.#bytes;
    call.starts = this.#starts;
    call.ends = this.#ends;
    call.count = this.#count;
    call.slot = this.#slot;
    call.out = this.#out ?? call.out;
    call.version = this.#version;
    call.failed = false;
  }

  /** Like `restore`, for the last time: a large request's memory must not stay referenced. */
  release(call: Call): void {
    this.restore(call);
    this.#bytes = NO_BYTES;
  }
}

/**
 * Instruments WebAssembly so that it can be aborted at any point. Every loop iteration counts one
 * step, and after a number of steps the code calls an import, which may throw. Code without loops
 * ends soon anyway, so even searching, sorting and compiling are interruptible.
 *
 * Works on the binary format of WebAssembly 2.0, chapter 5: https://www.w3.org/TR/wasm-core-2/.
 */
import { invariant } from '../runtime/index.ts';
import {
  call,
  drop,
  END,
  global,
  I32,
  int,
  not,
  setGlobal,
  subtract,
  unsigned as unsignedCode,
  when,
  type Code,
} from './instructions.ts';

const HEADER_BYTES = 8;
const SECTION = Object.freeze({ import: 2, memory: 5, global: 6, code: 10 });
const IMPORT_KIND = Object.freeze({ function: 0, table: 1, memory: 2, global: 3 });
const HAS_MAXIMUM = 1;
const MUTABLE = 1;
const OP = Object.freeze({ loop: 0x03, call: 0x10 });

/** The number of LEB128 operands by opcode. Most have none. */
const OPERANDS = new Uint8Array(256);
OPERANDS.fill(1, 0x02, 0x05);
OPERANDS.fill(1, 0x0c, 0x0e);
OPERANDS[OP.call] = 1;
OPERANDS[OP.call + 1] = 2;
OPERANDS.fill(1, 0x20, 0x27);
OPERANDS.fill(2, 0x28, 0x3f);
OPERANDS.fill(1, 0x3f, 0x43);
OPERANDS.fill(1, 0xd0, 0xd3);
/** Instructions with other operands. */
const [BRANCH_TABLE, SELECT_TYPED, CONSTANT_F32, CONSTANT_F64, PREFIX] = [
  ...[0x0e, 0x1c, 0x43, 0x44, 0xfc],
];
/** As `OPERANDS`, by the second code of those that begin with the prefix. */
const PREFIXED_OPERANDS = [0, 0, 0, 0, 0, 0, 0, 0, 2, 1, 2, 1, 2, 1, 2, 1, 1, 1];

/**
 * @param stepsBetween steps between two calls of the import
 * @param tickImport name of the import, which takes nothing and returns one value
 * @param memoryImport if given, the module imports its memory under this name
 * @param prologues code to prepend, by function index; its loops are not counted
 */
export function metered(
  binary: Uint8Array,
  stepsBetween: number,
  tickImport: string,
  memoryImport?: string,
  prologues: ReadonlyMap<number, Code> = new Map(),
): Uint8Array {
  const reader = new Reader(binary, HEADER_BYTES);
  const parts: Uint8Array[] = [binary.subarray(0, HEADER_BYTES)];
  let tick = -1;
  let counter = 0;
  let imported = 0;
  let isCounted = false;
  while (reader.at < binary.length) {
    const id = reader.byte();
    const size = reader.number();
    const content = binary.subarray(reader.at, reader.at + size);
    reader.at += size;
    let changed = content;
    if (id === SECTION.memory && memoryImport !== undefined) continue;
    if (id === SECTION.import) {
      ({ tick, functions: imported, globals: counter } = readImports(content, tickImport));
      if (memoryImport !== undefined) changed = withMemory(content, memoryImport);
    } else if (id === SECTION.global) {
      const section = new Reader(content);
      const own = section.number();
      counter += own;
      isCounted = true;
      const rest = content.subarray(section.at);
      const added = [I32, MUTABLE, ...int(stepsBetween), END];
      changed = Buffer.concat([unsigned(own + 1), rest, Uint8Array.from(added)]);
    } else if (id === SECTION.code) {
      invariant(tick >= 0, `the module does not import ${tickImport}`);
      invariant(isCounted, 'the module has no globals');
      const step = countStep(tick, counter, stepsBetween);
      changed = meteredCode(content, step, (own) => prologues.get(imported + own));
    }
    parts.push(Uint8Array.of(id), unsigned(changed.length), changed);
  }
  return Buffer.concat(parts);
}

/** Appends a memory import without size limits to an import section. */
function withMemory(content: Uint8Array, name: string): Uint8Array {
  const reader = new Reader(content);
  const count = unsigned(reader.number() + 1);
  const named = [name.length, ...Buffer.from(name)];
  const added = Uint8Array.of(...named, ...named, IMPORT_KIND.memory, 0, 0);
  return Buffer.concat([count, content.subarray(reader.at), added]);
}

function readImports(
  content: Uint8Array,
  wanted: string,
): { tick: number; functions: number; globals: number } {
  const reader = new Reader(content);
  let functions = 0;
  let globals = 0;
  let tick = -1;
  for (let left = reader.number(); left > 0; left--) {
    reader.name();
    const name = reader.name();
    const kind = reader.byte();
    if (kind === IMPORT_KIND.function) {
      if (name === wanted) tick = functions;
      functions++;
      reader.number();
    } else if (kind === IMPORT_KIND.global) {
      globals++;
      reader.at += 2;
    } else {
      if (kind === IMPORT_KIND.table) reader.byte();
      const hasMaximum = (reader.byte() & HAS_MAXIMUM) !== 0;
      reader.number();
      if (hasMaximum) reader.number();
    }
  }
  return { tick, functions, globals };
}

/** The instructions that count one step. They leave the stack unchanged. */
function countStep(tick: number, counter: number, stepsBetween: number): Uint8Array {
  return Uint8Array.from([
    ...when(not(global(counter)), setGlobal(counter, int(stepsBetween)), drop(call(tick))),
    ...setGlobal(counter, subtract(global(counter), int(1))),
  ]);
}

function meteredCode(
  content: Uint8Array,
  step: Uint8Array,
  prologueOf: (own: number) => Code | undefined,
): Uint8Array {
  const reader = new Reader(content);
  const functions = reader.number();
  const parts: Uint8Array[] = [unsigned(functions)];
  for (let own = 0; own < functions; own++) {
    const size = reader.number();
    const end = reader.at + size;
    const pieces: Uint8Array[] = [];
    let from = reader.at;
    for (let left = reader.number(); left > 0; left--) {
      reader.number();
      reader.byte();
    }
    const prologue = prologueOf(own);
    if (prologue !== undefined) {
      pieces.push(content.subarray(from, reader.at), Uint8Array.from(prologue));
      from = reader.at;
    }
    while (reader.at < end) {
      const code = reader.byte();
      reader.skipOperands(code);
      if (code !== OP.loop) continue;
      pieces.push(content.subarray(from, reader.at), step);
      from = reader.at;
    }
    pieces.push(content.subarray(from, end));
    const body = Buffer.concat(pieces);
    parts.push(unsigned(body.length), body);
  }
  return Buffer.concat(parts);
}

class Reader {
  at: number;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes;
    this.at = at;
  }

  byte(): number {
    return this.#bytes[this.at++];
  }

  /** Reads an unsigned LEB128. A signed one is consumed correctly, but its value is wrong. */
  number(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  name(): string {
    const length = this.number();
    this.at += length;
    return Buffer.from(this.#bytes.subarray(this.at - length, this.at)).toString();
  }

  /** Steps over the operands of the instruction whose code was read last. */
  skipOperands(code: number): void {
    if (code === CONSTANT_F32) this.at += 4;
    else if (code === CONSTANT_F64) this.at += 8;
    else if (code === BRANCH_TABLE) this.#skip(this.number() + 1);
    else if (code === SELECT_TYPED) this.#skip(this.number());
    else if (code === PREFIX) this.#skip(PREFIXED_OPERANDS[this.number()]);
    else this.#skip(OPERANDS[code]);
  }

  #skip(numbers: number): void {
    for (let left = numbers; left > 0; left--) while (this.#bytes[this.at++] >= 0x80);
  }
}

const unsigned = (value: number): Uint8Array => Uint8Array.from(unsignedCode(value));

/**
 * Instruments WebAssembly so that it can be aborted at any point. Every loop iteration counts one
 * step, and after a number of steps the code calls an import, which may throw. Code without loops
 * ends soon anyway, so even searching, sorting and compiling are interruptible.
 *
 * Works on the binary format of WebAssembly 2.0, chapter 5: https://www.w3.org/TR/wasm-core-2/.
 */
import { invariant } from '../runtime/index.ts';
import {
  add,
  call,
  drop,
  END,
  global,
  I32,
  int,
  isAtMost,
  setGlobal,
  subtract,
  unsigned as unsignedCode,
  when,
  type Code,
} from './instructions.ts';
import { HEADER_BYTES, IMPORT_KIND, OP, Reader, readImports, SECTION } from './wasm-reader.ts';

const MUTABLE = 1;

/**
 * @param stepsBetween steps between two calls of the import
 * @param tickImport name of the import, which takes nothing and returns one value
 * @param memoryImport if given, the module imports its memory under this name
 * @param prologues code to prepend, by function index; its loops are not counted
 * @param mayRunLong by function index. The loops of other functions only count their steps.
 */
export function metered(
  binary: Uint8Array,
  stepsBetween: number,
  tickImport: string,
  memoryImport?: string,
  prologues: ReadonlyMap<number, Code> = new Map(),
  mayRunLong: readonly boolean[] = [],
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
      const { functions, globals } = readImports(content);
      tick = functions.findIndex(({ name }) => name === tickImport);
      imported = functions.length;
      counter = globals.length;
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
      const count = setGlobal(counter, subtract(global(counter), int(1)));
      const [counting, checking] = [count, [...checkOf(tick, counter, stepsBetween), ...count]];
      const stepOf = (own: number): Uint8Array =>
        Uint8Array.from(mayRunLong.at(imported + own) === false ? counting : checking);
      changed = meteredCode(content, stepOf, (own) => prologues.get(imported + own));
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

/** The instructions that call the import when the steps are used up. They keep the stack as it is. */
function checkOf(tick: number, counter: number, stepsBetween: number): Code {
  const refill = setGlobal(counter, add(global(counter), int(stepsBetween)));
  return when(isAtMost(global(counter), int(0)), refill, drop(call(tick)));
}

function meteredCode(
  content: Uint8Array,
  stepOf: (own: number) => Uint8Array,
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
    const [step, prologue] = [stepOf(own), prologueOf(own)];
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

const unsigned = (value: number): Uint8Array => Uint8Array.from(unsignedCode(value));

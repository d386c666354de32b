/** Reads the binary format of WebAssembly 2.0, chapter 5: https://www.w3.org/TR/wasm-core-2/. */

export const HEADER_BYTES = 8;
export const SECTION = Object.freeze({
  custom: 0,
  type: 1,
  import: 2,
  function: 3,
  memory: 5,
  global: 6,
  export: 7,
  code: 10,
});
export const IMPORT_KIND = Object.freeze({ function: 0, table: 1, memory: 2, global: 3 });
const HAS_MAXIMUM = 1;
export const OP = Object.freeze({
  unreachable: 0x00,
  block: 0x02,
  loop: 0x03,
  if: 0x04,
  else: 0x05,
  end: 0x0b,
  branch: 0x0c,
  branchIf: 0x0d,
  branchTable: 0x0e,
  return: 0x0f,
  call: 0x10,
  callIndirect: 0x11,
  drop: 0x1a,
  select: 0x1b,
  getLocal: 0x20,
  setLocal: 0x21,
  teeLocal: 0x22,
  getGlobal: 0x23,
});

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
const [SELECT_TYPED, CONSTANT_F32, CONSTANT_F64, PREFIX] = [0x1c, 0x43, 0x44, 0xfc];
/** As `OPERANDS`, by the second code of those that begin with the prefix. */
const PREFIXED_OPERANDS = [0, 0, 0, 0, 0, 0, 0, 0, 2, 1, 2, 1, 2, 1, 2, 1, 1, 1];

export class Reader {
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

  list<Item>(read: () => Item): Item[] {
    return Array.from({ length: this.number() }, read);
  }

  /** Bytes that are preceded by their count. */
  sized(): Uint8Array {
    const length = this.number();
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }

  name(): string {
    return Buffer.from(this.sized()).toString();
  }

  /** Steps over the operands of the instruction whose code was read last. */
  skipOperands(code: number): void {
    if (code === CONSTANT_F32) this.at += 4;
    else if (code === CONSTANT_F64) this.at += 8;
    else if (code === OP.branchTable) this.#skip(this.number() + 1);
    else if (code === SELECT_TYPED) this.#skip(this.number());
    else if (code === PREFIX) this.#skip(PREFIXED_OPERANDS[this.number()]);
    else this.#skip(OPERANDS[code]);
  }

  #skip(numbers: number): void {
    for (let left = numbers; left > 0; left--) while (this.#bytes[this.at++] >= 0x80);
  }
}

export interface Imports {
  /** `type` is an index into the type section. */
  readonly functions: ReadonlyArray<{ readonly name: string; readonly type: number }>;
  /** The value type of each global. */
  readonly globals: readonly number[];
}

export function readImports(content: Uint8Array | undefined): Imports {
  const reader = listReader(content);
  const functions: Array<Imports['functions'][number]> = [];
  const globals: number[] = [];
  for (let left = reader.number(); left > 0; left--) {
    reader.name();
    const name = reader.name();
    const kind = reader.byte();
    if (kind === IMPORT_KIND.function) {
      functions.push({ name, type: reader.number() });
    } else if (kind === IMPORT_KIND.global) {
      globals.push(reader.byte());
      reader.byte();
    } else {
      if (kind === IMPORT_KIND.table) reader.byte();
      const hasMaximum = (reader.byte() & HAS_MAXIMUM) !== 0;
      reader.number();
      if (hasMaximum) reader.number();
    }
  }
  return { functions, globals };
}

/** The contents of the sections by their id, in order. Custom sections are left out. */
export function readSections(binary: Uint8Array): Map<number, Uint8Array> {
  const reader = new Reader(binary, HEADER_BYTES);
  const sections = new Map<number, Uint8Array>();
  while (reader.at < binary.length) sections.set(reader.byte(), reader.sized());
  sections.delete(SECTION.custom);
  return sections;
}

/** A reader of a section, which is a list. A missing section is an empty one. */
const listReader = (content: Uint8Array = Uint8Array.of(0)): Reader => new Reader(content);

export interface Body {
  readonly index: number;
  readonly code: Uint8Array;
}

export function readBodies(content: Uint8Array | undefined, firstIndex: number): Body[] {
  const reader = listReader(content);
  return reader.list(() => reader.sized()).map((code, at) => ({ index: firstIndex + at, code }));
}

/** The type of each local variable, at the start of a function's code. */
export function readLocals(reader: Reader): number[] {
  return reader.list(() => new Array<number>(reader.number()).fill(reader.byte())).flat();
}

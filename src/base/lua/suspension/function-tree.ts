/**
 * Parses a WebAssembly function into a tree of blocks. It tracks the operand stack, because a
 * suspended frame must save the operands that wait for a call's result.
 */
import { invariant } from '../../runtime/index.ts';
import { F32, F64, I32, I64, NO_RESULT } from '../instructions.ts';
import { OP, type Reader } from '../wasm-reader.ts';

export interface Signature {
  readonly params: readonly number[];
  /** A value type, or `NO_RESULT`. */
  readonly result: number;
}

export interface ModuleFacts {
  readonly types: readonly Signature[];
  readonly functions: readonly Signature[];
  readonly globals: readonly number[];
  /** By function index. */
  readonly maySuspend: readonly boolean[];
}

/** Operands and `start` and `end` refer to the original code. */
export type Node = Plain | Branch | Site | Block;

interface Range {
  readonly start: number;
  readonly end: number;
}

interface Plain extends Range {
  readonly kind: 'plain';
}

interface Branch extends Range {
  readonly kind: 'branch';
  readonly code: number;
  readonly depths: readonly number[];
}

/** The operands of the enclosing block that a call or a nested block leaves untouched. */
interface Waiting {
  readonly waiting: readonly number[];
  /** How many operands the outer blocks have. */
  readonly height: number;
  /** The operands that it consumes. */
  readonly params: readonly number[];
  readonly result: number;
}

/** A call during which the program may be suspended. */
export interface Site extends Range, Waiting {
  readonly kind: 'site';
  readonly number: number;
}

/** A `block`, `loop` or `if`. It contains the sites from `firstSite` to `lastSite`. */
export interface Block extends Range, Waiting {
  readonly kind: 'block';
  readonly code: number;
  readonly body: readonly Node[];
  readonly otherwise: readonly Node[] | undefined;
  readonly firstSite: number;
  readonly lastSiteOfBody: number;
  readonly lastSite: number;
}

/** By opcode: how many operands a simple instruction takes, and the type of its result. */
const POPS = new Int8Array(256).fill(-1);
const PUSHES = new Uint8Array(256);
// prettier-ignore
for (const [first, last, pops, pushes] of [
  [0x01, 0x01, 0, NO_RESULT], [0x1a, 0x1a, 1, NO_RESULT], [0x21, 0x21, 1, NO_RESULT],
  [0x22, 0x22, 0, NO_RESULT], [0x24, 0x24, 1, NO_RESULT],
  // Loads, stores, the memory's size and constants.
  [0x28, 0x28, 1, I32], [0x29, 0x29, 1, I64], [0x2a, 0x2a, 1, F32], [0x2b, 0x2b, 1, F64],
  [0x2c, 0x2f, 1, I32], [0x30, 0x35, 1, I64], [0x36, 0x3e, 2, NO_RESULT], [0x3f, 0x3f, 0, I32],
  [0x41, 0x41, 0, I32], [0x42, 0x42, 0, I64], [0x43, 0x43, 0, F32], [0x44, 0x44, 0, F64],
  // Comparisons and arithmetic.
  [0x45, 0x45, 1, I32], [0x46, 0x4f, 2, I32], [0x50, 0x50, 1, I32], [0x51, 0x66, 2, I32],
  [0x67, 0x69, 1, I32], [0x6a, 0x78, 2, I32], [0x79, 0x7b, 1, I64], [0x7c, 0x8a, 2, I64],
  [0x8b, 0x91, 1, F32], [0x92, 0x98, 2, F32], [0x99, 0x9f, 1, F64], [0xa0, 0xa6, 2, F64],
  // Conversions.
  [0xa7, 0xab, 1, I32], [0xac, 0xb1, 1, I64], [0xb2, 0xb6, 1, F32], [0xb7, 0xbb, 1, F64],
  [0xbc, 0xbc, 1, I32], [0xbd, 0xbd, 1, I64], [0xbe, 0xbe, 1, F32], [0xbf, 0xbf, 1, F64],
  [0xc0, 0xc1, 1, I32], [0xc2, 0xc4, 1, I64],
]) {
  POPS.fill(pops, first, last + 1);
  PUSHES.fill(pushes, first, last + 1);
}

export class FunctionParser {
  /** The number of sites so far. */
  sites = 0;
  readonly #reader: Reader;
  readonly #module: ModuleFacts;
  readonly #locals: readonly number[];
  /** The `end` or `else` that closed the last sequence. */
  #closedBy = 0;

  /** @param locals the types of the parameters and local variables */
  constructor(reader: Reader, module: ModuleFacts, locals: readonly number[]) {
    this.#reader = reader;
    this.#module = module;
    this.#locals = locals;
  }

  /** Reads instructions up to and including the next `end` or `else` of this level. */
  sequence(height: number): Node[] {
    const reader = this.#reader;
    const nodes: Node[] = [];
    const stack: number[] = [];
    let plainStart = reader.at;
    for (;;) {
      const start = reader.at;
      const code = reader.byte();
      const isClosed = code === OP.end || code === OP.else;
      const node = isClosed ? undefined : this.#instruction(code, start, stack, height);
      if (node === undefined && !isClosed) continue;
      if (start > plainStart) nodes.push({ kind: 'plain', start: plainStart, end: start });
      if (node === undefined) {
        this.#closedBy = code;
        return nodes;
      }
      nodes.push(node);
      const isJump = node.kind === 'plain' || (node.kind === 'branch' && code !== OP.branchIf);
      if (isJump) this.#skipUnreachable();
      plainStart = reader.at;
    }
  }

  /** Applies an instruction to the stack. Returns a node unless control simply continues. */
  #instruction(code: number, start: number, stack: number[], height: number): Node | undefined {
    const reader = this.#reader;
    switch (code) {
      case OP.unreachable:
      case OP.return:
        return { kind: 'plain', start, end: reader.at };
      case OP.block:
      case OP.loop:
      case OP.if:
        return this.#block(code, start, stack, height);
      case OP.branch:
      case OP.branchIf:
      case OP.branchTable: {
        const depths = code === OP.branchTable ? reader.list(() => reader.number()) : [];
        depths.push(reader.number());
        stack.pop();
        return { kind: 'branch', start, end: reader.at, code, depths };
      }
      case OP.call:
      case OP.callIndirect:
        return this.#call(code, start, stack, height);
      case OP.select:
        stack.length -= 2;
        return undefined;
      case OP.getLocal:
        stack.push(this.#locals[reader.number()]);
        return undefined;
      case OP.getGlobal:
        stack.push(this.#module.globals[reader.number()]);
        return undefined;
      default:
        invariant(POPS[code] >= 0, 'the module has an instruction that cannot be suspended');
        reader.skipOperands(code);
        for (let left = POPS[code]; left > 0; left--) stack.pop();
        if (PUSHES[code] !== NO_RESULT) stack.push(PUSHES[code]);
        return undefined;
    }
  }

  #call(code: number, start: number, stack: number[], height: number): Site | undefined {
    const reader = this.#reader;
    const { types, functions, maySuspend } = this.#module;
    const index = reader.number();
    const isIndirect = code === OP.callIndirect;
    if (isIndirect) reader.number();
    const { params: declared, result } = isIndirect ? types[index] : functions[index];
    const params = stack.splice(stack.length - declared.length - (isIndirect ? 1 : 0));
    const waiting = [...stack];
    if (result !== NO_RESULT) stack.push(result);
    if (!isIndirect && !maySuspend[index]) return undefined;
    const number = ++this.sites;
    return { kind: 'site', start, end: reader.at, waiting, height, params, result, number };
  }

  #block(code: number, start: number, stack: number[], height: number): Block {
    const reader = this.#reader;
    const result = reader.byte();
    invariant(result >= NO_RESULT, 'the module has a block with several values');
    const params = code === OP.if ? stack.splice(-1) : [];
    const waiting = [...stack];
    const firstSite = this.sites + 1;
    const body = this.sequence(height + waiting.length);
    const lastSiteOfBody = this.sites;
    const otherwise =
      this.#closedBy === OP.else ? this.sequence(height + waiting.length) : undefined;
    if (result !== NO_RESULT) stack.push(result);
    // prettier-ignore
    return {
      kind: 'block', start, end: reader.at, waiting, height, params, result, code, body, otherwise,
      firstSite, lastSiteOfBody, lastSite: this.sites,
    };
  }

  /** Moves to the `end` or `else` of this level. The code before it has no valid operand stack. */
  #skipUnreachable(): void {
    const reader = this.#reader;
    for (let depth = 0; ;) {
      const code = reader.byte();
      if (depth === 0 && (code === OP.end || code === OP.else)) break;
      if (code === OP.end) depth--;
      else if (code >= OP.block && code <= OP.if) depth++;
      reader.skipOperands(code);
    }
    reader.at--;
  }
}

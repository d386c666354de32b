/**
 * Parses a WebAssembly function into a form in which any call can be a point of entry. Only loops
 * stay nested: `block` and `if` become labels and jumps. The operand stack is empty at each label,
 * because operands that wait across one are moved to locals. So the locals are all of a frame.
 */
import { invariant } from '../../runtime/index.ts';
import { F32, F64, I32, I64, NO_RESULT } from '../instructions.ts';
import { OP, Reader, readLocals } from '../wasm-reader.ts';

export interface Signature {
  readonly params: readonly number[];
  /** A value type, or `NO_RESULT`. */
  readonly result: number;
}

export interface ModuleFacts {
  readonly types: readonly Signature[];
  /** By function index. */
  readonly functions: readonly Signature[];
  readonly maySuspend: readonly boolean[];
}

/** The target of jumps. A _site_ follows a call during which the program may be suspended. */
export interface Label {
  readonly kind: 'label' | 'site' | 'loop';
  /** The types of the operands that wait, and of the value that a jump carries here. */
  readonly waiting: readonly number[];
  readonly result: number;
  /** Empty unless it is a loop. */
  readonly body: Item[];
}

export type Item =
  | Label
  | { readonly kind: 'plain'; readonly start: number; readonly end: number }
  | { readonly kind: 'local'; readonly operation: number; readonly index: number }
  | { readonly kind: 'jump'; readonly operation: number; readonly targets: readonly Label[] };

/** By opcode: how many operands a simple instruction takes, and the type of its result. */
const POPS = new Int8Array(256).fill(-1);
const PUSHES = new Uint8Array(256);
// prettier-ignore
for (const [first, last, pops, pushes] of [
  // `nop`, `drop`, `select`, which leaves an operand of its type, and globals, which are integers.
  [0x01, 0x01, 0, NO_RESULT], [0x1a, 0x1a, 1, NO_RESULT], [0x1b, 0x1b, 2, NO_RESULT],
  [0x23, 0x23, 0, I32], [0x24, 0x24, 1, NO_RESULT],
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

/** The position of a value on its way to a label, in place of one on the operand stack. */
const CARRIED = -1;

export class FlatFunction {
  items: Item[] = [];
  /** The types of the parameters, the original locals, and those that hold operands. */
  readonly locals: number[];
  /** The locals that hold a carried value. At a site, that is the call's result. */
  readonly carriers = new Set<number>();
  readonly #reader: Reader;
  readonly #module: ModuleFacts;
  /** The local for an operand, by its position and type. */
  readonly #slots = new Map<string, number>();
  /** The types on the operand stack, through all open blocks. */
  #stack: number[] = [];
  /** Where a branch goes, by its depth. */
  readonly #targets: Label[] = [];

  constructor(code: Uint8Array, { params, result }: Signature, module: ModuleFacts) {
    this.#reader = new Reader(code);
    this.#module = module;
    this.locals = [...params, ...readLocals(this.#reader)];
    this.#block(result);
    this.items.push({ kind: 'jump', operation: OP.return, targets: [] });
  }

  /** Reads instructions up to and including the next `end` or `else`, and returns which it was. */
  #sequence(target: Label): number {
    this.#targets.unshift(target);
    let operation = this.#reader.byte();
    for (; operation !== OP.end && operation !== OP.else; operation = this.#reader.byte()) {
      this.#instruction(operation);
    }
    this.#targets.shift();
    return operation;
  }

  #instruction(operation: number): void {
    const reader = this.#reader;
    const start = reader.at - 1;
    if (operation === OP.block) this.#block(reader.byte());
    else if (operation === OP.loop) this.#loop(reader.byte());
    else if (operation === OP.if) this.#if(reader.byte());
    else if (operation === OP.call || operation === OP.callIndirect) this.#call(operation, start);
    else if (operation === OP.return || operation === OP.unreachable) {
      this.items.push({ kind: 'jump', operation, targets: [] });
    } else if (operation >= OP.branch && operation <= OP.branchTable) {
      const count = operation === OP.branchTable ? reader.number() + 1 : 1;
      const targets = Array.from({ length: count }, () => this.#targets[reader.number()]);
      this.#jump(operation, targets);
    } else if (operation >= OP.getLocal && operation <= OP.teeLocal) {
      const index = reader.number();
      this.items.push({ kind: 'local', operation, index });
      if (operation === OP.getLocal) this.#stack.push(this.locals[index]);
      if (operation === OP.setLocal) this.#stack.pop();
    } else {
      invariant(POPS[operation] >= 0, 'the module has an instruction that cannot be suspended');
      reader.skipOperands(operation);
      this.#plain(start, POPS[operation], PUSHES[operation]);
    }
  }

  #plain(start: number, pops: number, result: number): void {
    this.items.push({ kind: 'plain', start, end: this.#reader.at });
    this.#stack.length -= pops;
    if (result !== NO_RESULT) this.#stack.push(result);
  }

  #block(result: number): void {
    const exit = this.#label('label', result);
    this.#sequence(exit);
    this.#place(exit);
  }

  #loop(result: number): void {
    const [loop, exit] = [this.#label('loop'), this.#label('label', result)];
    const { items } = this;
    this.#spill(0);
    items.push(loop);
    this.items = loop.body;
    this.#reload();
    this.#sequence(loop);
    this.#jump(OP.branch, [exit]);
    this.items = items;
    this.#place(exit);
  }

  #if(result: number): void {
    const waiting = this.#stack.slice(0, -1);
    const then = this.#label('label', NO_RESULT, waiting);
    const otherwise = this.#label('label', NO_RESULT, waiting);
    const exit = this.#label('label', result, waiting);
    this.#jump(OP.branchIf, [then]);
    this.#jump(OP.branch, [otherwise]);
    this.#place(then);
    const hasElse = this.#sequence(exit) === OP.else;
    this.#jump(OP.branch, [exit]);
    this.#place(otherwise);
    if (hasElse) this.#sequence(exit);
    this.#place(exit);
  }

  #call(operation: number, start: number): void {
    const { types, functions, maySuspend } = this.#module;
    const isIndirect = operation === OP.callIndirect;
    const index = this.#reader.number();
    if (isIndirect) this.#reader.number();
    const { params, result } = isIndirect ? types[index] : functions[index];
    const operands = params.length + Number(isIndirect);
    if (!isIndirect && !maySuspend[index]) return this.#plain(start, operands, result);
    this.#spill(operands);
    this.#plain(start, 0, NO_RESULT);
    if (result !== NO_RESULT) this.#access(OP.setLocal, CARRIED, result);
    this.#arrive(this.#label('site', result));
  }

  #label(kind: Label['kind'], result = NO_RESULT, waiting = [...this.#stack]): Label {
    return { kind, waiting, result, body: [] };
  }

  #jump(operation: number, targets: readonly Label[]): void {
    const [{ result }] = targets;
    this.#spill(operation === OP.branch ? 0 : 1);
    // Only unreachable code has no operand.
    if (result !== NO_RESULT && this.#stack.length > 0) {
      this.#access(OP.getLocal, this.#stack.length - 1, result);
      this.#access(OP.setLocal, CARRIED, result);
    }
    this.items.push({ kind: 'jump', operation, targets });
    if (operation === OP.branchIf) this.#reload();
    else this.#stack = [];
  }

  /** Continues at the label, also from the code before it. */
  #place(label: Label): void {
    this.#jump(OP.branch, [label]);
    this.#arrive(label);
  }

  #arrive(label: Label): void {
    this.items.push(label);
    this.#stack = [...label.waiting];
    this.#reload();
    if (label.result === NO_RESULT) return;
    this.#access(OP.getLocal, CARRIED, label.result);
    this.#stack.push(label.result);
  }

  /** Moves the operands to locals, except the top `count`, which the next instruction takes. */
  #spill(count: number): void {
    const stack = this.#stack;
    const height = stack.length - count;
    if (height > 0) {
      for (let at = stack.length - 1; at >= 0; at--) this.#access(OP.setLocal, at, stack[at]);
      for (let at = height; at < stack.length; at++) this.#access(OP.getLocal, at, stack[at]);
    }
    stack.length = height;
  }

  #reload(): void {
    this.#stack.forEach((type, at) => this.#access(OP.getLocal, at, type));
  }

  #access(operation: number, position: number, type: number): void {
    const key = `${position} ${type}`;
    const index = this.#slots.get(key) ?? this.locals.push(type) - 1;
    this.#slots.set(key, index);
    if (position === CARRIED) this.carriers.add(index);
    this.items.push({ kind: 'local', operation, index });
  }
}

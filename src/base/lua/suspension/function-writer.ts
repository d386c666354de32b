/**
 * Writes the two versions of a suspendable function.
 *
 * The ordinary version differs from the original by one test after each site: if the stack is
 * being unwound, it saves its locals and returns. Operands that wait for the call are copied to
 * additional locals first, so they are saved too.
 *
 * The resuming version loads those locals, and jumps behind the site. WebAssembly can only jump to
 * the end of an enclosing block, so each sequence is wrapped in one block per entry (a site, or a
 * block with sites), and begins with a dispatch:
 *
 *     block block  if (site) br_table  A; call 1  end  B; call 2  end  C
 *
 * It calls the ordinary versions, so only frames that were suspended pay for the dispatch.
 */
import { invariant, type OutputBuffer } from '../../runtime/index.ts';
import { F32, F64, I32, I64, NO_RESULT, zeroOf } from '../instructions.ts';
import { OP } from '../wasm-reader.ts';
import type { Block, Node, Site } from './function-tree.ts';
import { ADDRESS, LOCAL_BYTES } from './layout.ts';
import { liveAfterSites } from './liveness.ts';

export interface FunctionFacts {
  readonly index: number;
  readonly code: Uint8Array;
  readonly body: readonly Node[];
  readonly paramCount: number;
  /** The types of the parameters and local variables. */
  readonly locals: readonly number[];
  readonly result: number;
  /** The import that takes a saved frame. */
  readonly saveImport: number;
}

const TYPES = [I32, I64, F32, F64];
const [LOAD, STORE, CONSTANT, IS_AT_MOST, SUBTRACT] = [0x28, 0x36, 0x41, 0x4d, 0x6b];

const isEntry = (node: Node): node is Site | Block =>
  node.kind === 'site' || (node.kind === 'block' && node.lastSite >= node.firstSite);

export class FunctionWriter {
  readonly #of: FunctionFacts;
  readonly #out: OutputBuffer;
  /** The original locals, then the copies of waiting operands: all that a frame saves. */
  readonly #saved: number[];
  /** The local for a waiting operand, by its position on the stack and its type. */
  readonly #copies = new Map<number, number>();
  /** Scratch locals for arguments, in the same way. They follow the site and the results. */
  readonly #scratch = new Map<number, number>();
  readonly #site: number;
  readonly #live: readonly bigint[];
  /** The number of open blocks. */
  #level = 0;
  /** The level of each open block of the original, outermost first. */
  readonly #labels: number[] = [];

  constructor(of: FunctionFacts, out: OutputBuffer) {
    this.#of = of;
    this.#out = out;
    this.#saved = [...of.locals];
    this.#live = liveAfterSites(of.code, of.body);
    this.#addLocals(of.body);
    this.#site = this.#saved.length;
    invariant(this.#addressOf(this.#site) <= ADDRESS.end, 'a function has too many locals');
  }

  #addLocals(nodes: readonly Node[]): void {
    for (const node of nodes) {
      if (!isEntry(node)) continue;
      node.waiting.forEach((type, at) => {
        const key = keyOf(node.height + at, type);
        if (!this.#copies.has(key)) this.#copies.set(key, this.#saved.push(type) - 1);
      });
      if (node.waiting.length > 0 || node.kind === 'block') {
        node.params.forEach((type, at) => {
          const key = keyOf(at, type);
          if (!this.#scratch.has(key)) this.#scratch.set(key, this.#scratch.size);
        });
      }
      if (node.kind === 'site') continue;
      this.#addLocals(node.body);
      this.#addLocals(node.otherwise ?? []);
    }
  }

  /** Appends the function's locals and instructions. */
  write(isResuming: boolean): void {
    const { body, paramCount, result } = this.#of;
    const scratch = [...this.#scratch.keys()].map((key) => key & 0xff);
    const added = [...this.#saved.slice(paramCount), I32, ...TYPES, ...scratch];
    this.#number(added.length);
    for (const type of added) this.#put(1, type);
    if (isResuming) this.#loadFrame();
    // Level 1 is left with the site's number, to save the frame. Level 2 is the function's own.
    this.#open(OP.block, I32);
    this.#labels.push(this.#open(OP.block, result));
    if (isResuming) this.#resuming(body, new Map());
    else this.#ordinary(body);
    this.#labels.pop();
    this.#close();
    this.#byte(OP.return);
    this.#close();
    this.#saveFrame();
    this.#zero(result);
    this.#byte(OP.end);
  }

  #addressOf(local: number): number {
    return ADDRESS.locals + local * LOCAL_BYTES;
  }

  #resultLocal(type: number): number {
    return this.#site + 1 + TYPES.indexOf(type);
  }

  #loadFrame(): void {
    const load = (local: number, type: number, address: number): void => {
      this.#int(0);
      this.#access(LOAD, type, address);
      this.#put(OP.setLocal, local);
    };
    this.#saved.forEach((type, local) => load(local, type, this.#addressOf(local)));
    load(this.#site, I32, ADDRESS.site);
    for (const type of TYPES) load(this.#resultLocal(type), type, ADDRESS.result);
  }

  #saveFrame(): void {
    const store = (local: number, type: number, address: number): void => {
      this.#int(0);
      this.#put(OP.getLocal, local);
      this.#access(STORE, type, address);
    };
    const storeInt = (value: number, address: number): void => {
      this.#int(0);
      this.#int(value);
      this.#access(STORE, I32, address);
    };
    this.#put(OP.setLocal, this.#site);
    store(this.#site, I32, ADDRESS.site);
    this.#saved.forEach((type, local) => store(local, type, this.#addressOf(local)));
    storeInt(this.#addressOf(this.#saved.length), ADDRESS.frame);
    storeInt(this.#of.index, ADDRESS.function);
    this.#put(OP.call, this.#of.saveImport);
    this.#byte(OP.drop);
  }

  #ordinary(nodes: readonly Node[]): void {
    for (const node of nodes) {
      if (!isEntry(node)) {
        this.#copy(node);
        continue;
      }
      if (node.waiting.length > 0) {
        this.#popOperands(node);
        this.#pushWaiting(node);
        this.#pushParams(node);
      }
      if (node.kind === 'site') this.#call(node, this.#deadAfter(node));
      else this.#block(node, (body) => this.#ordinary(body));
    }
  }

  /** @param levels by site, the outer blocks whose dispatch is left to this sequence */
  #resuming(nodes: readonly Node[], levels: Map<number, number>): void {
    const first = nodes.at(0);
    // Blocks that begin together share one dispatch. The interpreter's main loop has forty.
    const leading = first?.kind === 'block' && first.code === OP.block && isEntry(first);
    for (const entry of nodes.filter(isEntry).toReversed()) {
      if (leading && entry === first) continue;
      const level = this.#open(OP.block, NO_RESULT);
      if (entry.kind === 'site') levels.set(entry.number, level);
      else for (let site = entry.firstSite; site <= entry.lastSite; site++) levels.set(site, level);
    }
    if (!leading) this.#dispatch(levels);
    for (const node of nodes) {
      if (node.kind === 'branch') this.#branch(node.code, node.depths);
      else if (node.kind === 'plain') this.#copy(node);
      else if (node.kind === 'site') this.#enterBehind(node);
      else if (!isEntry(node)) this.#block(node, (body) => this.#resuming(body, new Map()));
      else if (leading && node === first) this.#block(node, (body) => this.#resuming(body, levels));
      else this.#enterAt(node);
    }
  }

  /** @param levels has consecutive sites */
  #dispatch(levels: ReadonlyMap<number, number>): void {
    if (levels.size === 0) return;
    const first = Math.min(...levels.keys());
    this.#put(OP.getLocal, this.#site);
    this.#open(OP.if, NO_RESULT);
    this.#put(OP.getLocal, this.#site);
    this.#int(first);
    this.#byte(SUBTRACT);
    this.#put(OP.branchTable, levels.size - 1);
    for (let site = first; site < first + levels.size; site++) {
      this.#number(this.#level - (levels.get(site) ?? 0));
    }
    this.#close();
  }

  #enterBehind(site: Site): void {
    if (site.waiting.length > 0) {
      this.#popOperands(site);
      this.#pushParams(site);
    }
    this.#call(site, []);
    this.#popResult(site);
    this.#close();
    this.#int(0);
    this.#put(OP.setLocal, this.#site);
    this.#pushWaiting(site);
    this.#pushResult(site);
  }

  #enterAt(block: Block): void {
    this.#popOperands(block);
    this.#close();
    this.#pushWaiting(block);
    if (block.code === OP.if) {
      // While resuming, the site decides the branch.
      this.#put(OP.getLocal, this.#site);
      this.#int(block.lastSiteOfBody);
      this.#byte(IS_AT_MOST);
      this.#pushParams(block);
      this.#put(OP.getLocal, this.#site);
      this.#byte(OP.select);
    }
    this.#block(block, (body) => this.#resuming(body, new Map()));
  }

  #deadAfter({ number, height, waiting }: Site): number[] {
    const live = this.#live[number];
    const own = [...this.#of.locals.keys()].filter(
      (local) => ((live >> BigInt(local)) & 1n) === 0n,
    );
    const copies = [...this.#copies].filter(([key]) => key >= keyOf(height + waiting.length, 0));
    return [...own, ...copies.map(([, local]) => local)];
  }

  /** @param dead locals that are cleared before they are saved, so that nothing keeps them alive */
  #call(site: Site, dead: readonly number[]): void {
    this.#copy(site);
    this.#int(0);
    this.#access(LOAD, I32, ADDRESS.isUnwinding);
    this.#open(OP.if, NO_RESULT);
    for (const local of dead) {
      this.#zero(this.#saved[local]);
      this.#put(OP.setLocal, local);
    }
    this.#int(site.number);
    this.#put(OP.branch, this.#level - 1);
    this.#close();
  }

  #zero(type: number): void {
    for (const byte of zeroOf(type)) this.#byte(byte);
  }

  #block({ code, result, body, otherwise }: Block, write: (body: readonly Node[]) => void): void {
    this.#labels.push(this.#open(code, result));
    write(body);
    if (otherwise !== undefined) {
      this.#byte(OP.else);
      write(otherwise);
    }
    this.#labels.pop();
    this.#close();
  }

  #branch(code: number, depths: readonly number[]): void {
    this.#byte(code);
    if (code === OP.branchTable) this.#number(depths.length - 1);
    const labels = this.#labels;
    for (const depth of depths) this.#number(this.#level - labels[labels.length - 1 - depth]);
  }

  #popOperands({ waiting, height, params }: Site | Block): void {
    for (let at = params.length - 1; at >= 0; at--) {
      this.#put(OP.setLocal, this.#scratchOf(at, params[at]));
    }
    for (let at = waiting.length - 1; at >= 0; at--) {
      this.#put(OP.setLocal, this.#copies.get(keyOf(height + at, waiting[at])) ?? 0);
    }
  }

  #pushWaiting({ waiting, height }: Site | Block): void {
    waiting.forEach((type, at) => {
      this.#put(OP.getLocal, this.#copies.get(keyOf(height + at, type)) ?? 0);
    });
  }

  #pushParams({ params }: Site | Block): void {
    params.forEach((type, at) => this.#put(OP.getLocal, this.#scratchOf(at, type)));
  }

  #scratchOf(at: number, type: number): number {
    return this.#site + 1 + TYPES.length + (this.#scratch.get(keyOf(at, type)) ?? 0);
  }

  #popResult({ result }: Site): void {
    if (result !== NO_RESULT) this.#put(OP.setLocal, this.#resultLocal(result));
  }

  #pushResult({ result }: Site): void {
    if (result !== NO_RESULT) this.#put(OP.getLocal, this.#resultLocal(result));
  }

  /** Returns the new block's level. */
  #open(code: number, result: number): number {
    this.#put(code, result);
    return ++this.#level;
  }

  #close(): void {
    this.#byte(OP.end);
    this.#level--;
  }

  /** A load or a store, at the address on the stack plus `offset`. */
  #access(code: number, type: number, offset: number): void {
    this.#put(code + TYPES.indexOf(type), 0);
    this.#number(offset);
  }

  #copy({ start, end }: Node): void {
    this.#out.append(this.#of.code, start, end);
  }

  /** @param value not negative */
  #int(value: number): void {
    this.#byte(CONSTANT);
    let rest = value;
    for (; rest >= 0x40; rest >>>= 7) this.#byte((rest & 0x7f) | 0x80);
    this.#byte(rest);
  }

  #put(code: number, operand: number): void {
    this.#byte(code);
    this.#number(operand);
  }

  #number(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest >>>= 7) this.#byte((rest & 0x7f) | 0x80);
    this.#byte(rest);
  }

  #byte(value: number): void {
    const out = this.#out;
    out.reserve(1);
    out.bytes[out.length++] = value;
  }
}

const keyOf = (position: number, type: number): number => (position << 8) | type;

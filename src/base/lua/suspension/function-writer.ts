/**
 * Writes the two versions of a suspendable function.
 *
 * The ordinary version has one test at each site: if the stack is being unwound, it saves its locals
 * and returns. The resuming version loads those locals, and jumps to the site.
 *
 * WebAssembly can jump forward only to the end of an enclosing block. So a function or loop opens
 * one block for each of its labels, and in the resuming version then dispatches:
 *
 *     block block  if (site) br_table  A; call 1  end  B; call 2  end  C
 *
 * Both call the ordinary versions, so only frames that were suspended pay for the dispatch.
 */
import { invariant } from '../../runtime/index.ts';
import * as wasm from '../instructions.ts';
import { OP } from '../wasm-reader.ts';
import { FlatFunction, type Item, type Label, type ModuleFacts } from './flat-function.ts';
import { ADDRESS, LOCAL_BYTES } from './layout.ts';

const { END, I32, NO_RESULT, int, list, load, local, setLocal, store, when, zeroOf } = wasm;

const IS_UNWINDING = load(int(ADDRESS.isUnwinding));

/** One bit for each local. */
type Locals = bigint;

const isLabel = (item: Item): item is Label => 'body' in item;

const sitesIn = (label: Label): Label[] =>
  label.kind === 'site' ? [label] : label.body.filter(isLabel).flatMap(sitesIn);

/** @param saveImport the import that takes a saved frame */
export function versionsOf(
  code: Uint8Array,
  index: number,
  module: ModuleFacts,
  saveImport: number,
): [ordinary: wasm.Code, resuming: wasm.Code] {
  const signature = module.functions[index];
  const { items, locals, carriers } = new FlatFunction(code, signature, module);
  const sites = items.filter(isLabel).flatMap(sitesIn);
  const live = liveAtLabels(items);
  /** One more local: the number of the site that is still to be reached, or 0. */
  const wanted = locals.length;
  const addressOf = (at: number): number =>
    carriers.has(at) ? ADDRESS.result : ADDRESS.locals + at * LOCAL_BYTES;
  invariant(addressOf(wanted) <= ADDRESS.end, 'a function has too many locals');

  const clearing = locals.map((type, at) => setLocal(at, zeroOf(type)));
  const clearDead = (site: Label): wasm.Code[] =>
    clearing.filter((_, at) => ((live.get(site) ?? 0n) & bitOf(at)) === 0n);

  /** Jumps to the label that is, or contains, the wanted site. */
  const dispatch = (labels: readonly Label[]): wasm.Code => {
    const depths = new Array<number>(sites.length + 1).fill(0);
    for (const [depth, label] of labels.entries()) {
      for (const site of sitesIn(label)) depths[sites.indexOf(site) + 1] = depth + 1;
    }
    if (depths.every((depth) => depth === 0)) return [];
    return when(local(wanted), local(wanted), jump(OP.branchTable, depths));
  };

  const write = (isResuming: boolean): wasm.Code => {
    const out: number[] = [];
    const put = (...codes: wasm.Code[]): void => codes.forEach((each) => out.push(...each));

    /** @param outer the labels of the open blocks, innermost first */
    const region = (body: readonly Item[], outer: readonly Label[]): void => {
      const labels = body.filter(isLabel);
      const open = [...labels, ...outer];
      const depthOf = (label: Label): number => open.indexOf(label);
      put(...labels.map(() => [OP.block, NO_RESULT]), isResuming ? dispatch(labels) : []);
      for (const item of body) {
        if (item.kind === 'plain') for (let at = item.start; at < item.end;) out.push(code[at++]);
        if (item.kind === 'local') out.push(item.operation, item.index);
        if (item.kind === 'jump') put(jump(item.operation, item.targets.map(depthOf)));
        if (!isLabel(item)) continue;
        if (item.kind === 'site') {
          put(IS_UNWINDING, [OP.if, NO_RESULT], ...(isResuming ? [] : clearDead(item)));
          put(int(sites.indexOf(item) + 1), jump(OP.branch, [open.length + 1]), [END]);
        }
        out.push(END);
        open.shift();
        if (item.kind === 'site' && isResuming) put(setLocal(wanted, int(0)));
        if (item.kind !== 'loop') continue;
        out.push(OP.loop, NO_RESULT);
        region(item.body, [item, ...open]);
        out.push(END);
      }
    };

    put(list([...locals.slice(signature.params.length), I32].map((type) => [1, type])));
    if (isResuming) {
      put(...locals.map((type, at) => setLocal(at, wasm.loadOf(type, int(addressOf(at))))));
      put(setLocal(wanted, load(int(ADDRESS.site))));
    }
    // This block is left only to save the frame, with the number of the site.
    out.push(OP.block, I32);
    region(items, []);
    put(setLocal(wanted, [OP.unreachable, END]), store(I32, int(ADDRESS.site), local(wanted)));
    put(...locals.map((type, at) => store(type, int(addressOf(at)), local(at))));
    put(store(I32, int(ADDRESS.frame), int(addressOf(wanted))));
    put(store(I32, int(ADDRESS.function), int(index)));
    put(wasm.drop(wasm.call(saveImport)), zeroOf(signature.result), [END]);
    return out;
  };
  return [write(false), write(true)];
}

function jump(operation: number, depths: readonly number[]): wasm.Code {
  const operands = operation === OP.branchTable ? [depths.length - 1, ...depths] : depths;
  return [operation].concat(...operands.map(wasm.unsigned));
}

const bitOf = (index: number): Locals => 1n << BigInt(index);

/**
 * Finds the locals that are still needed at each label. Saving the others too would keep them alive
 * across every call, which made the interpreter's main loop 15% slower.
 */
function liveAtLabels(items: readonly Item[]): Map<Label, Locals> {
  const live = new Map<Label, Locals>();
  const before = (after: Locals, item: Item): Locals => {
    if (item.kind === 'plain') return after;
    if (item.kind === 'local') {
      return item.operation === OP.getLocal
        ? after | bitOf(item.index)
        : after & ~bitOf(item.index);
    }
    if (item.kind === 'jump') {
      const next = item.operation === OP.branchIf ? after : 0n;
      return item.targets.reduce((all, target) => all | (live.get(target) ?? 0n), next);
    }
    // A back edge adds nothing to what is live at the loop's start, so two passes suffice.
    for (let pass = 0; pass < 2; pass++) live.set(item, item.body.reduceRight(before, after));
    return live.get(item) ?? 0n;
  };
  items.reduceRight(before, 0n);
  return live;
}

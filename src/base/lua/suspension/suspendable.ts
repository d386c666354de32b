/**
 * Instruments a WebAssembly module so that a running program can be suspended and resumed.
 *
 * To suspend, an import sets `ADDRESS.isUnwinding` and returns. Each function on the stack then
 * hands its locals to the host, and returns too. To resume, the host continues the innermost
 * frame, passes its result to the next one, and so on: see `call-stack.ts`. So a resumption does
 * not rebuild the stack, and costs the same at any depth.
 *
 * The technique is that of Pettyjohn et al., "Continuations from Generalized Stack Inspection"
 * (ICFP 2005). It needs nothing beyond WebAssembly 1.0.
 */
import { invariant } from '../../runtime/index.ts';
import { functionsReaching } from '../call-graph.ts';
import * as wasm from '../instructions.ts';
import { OP, readBodies, Reader, readImports, readSections, SECTION } from '../wasm-reader.ts';
import type { Signature } from './flat-function.ts';
import { versionsOf } from './function-writer.ts';
import { ADDRESS, RESUME_EXPORT } from './layout.ts';

const { END, NO_RESULT, int, isEqual, list, load, sized, store, unsigned, when, zeroOf } = wasm;

/**
 * @param suspending the imports that may suspend the program, as may any indirect call. The first
 *   also takes each saved frame; it has no parameters and one result.
 */
export function suspendable(binary: Uint8Array, suspending: readonly string[]): Uint8Array {
  const sections = readSections(binary);
  const types = readTypes(new Reader(sections.get(SECTION.type) ?? Uint8Array.of(0)));
  const imports = readImports(sections.get(SECTION.import)).functions;
  const declared = new Reader(sections.get(SECTION.function) ?? Uint8Array.of(0));
  const typeIndexes = imports
    .map(({ type }) => type)
    .concat(declared.list(() => declared.number()));
  const functions = typeIndexes.map((index) => types[index]);
  const module = { types, functions, maySuspend: functionsReaching(binary, suspending) };
  const saveImport = imports.findIndex(({ name }) => name === suspending[0]);
  const bodies = readBodies(sections.get(SECTION.code), imports.length);
  const codes = bodies.map(({ code }): wasm.Code => [...code]);
  /** The export calls the resuming version of the saved frame's function, and stores its result. */
  const cases: wasm.Code[] = [];
  for (const { index, code } of bodies) {
    if (!module.maySuspend[index]) continue;
    const [own, resuming] = versionsOf(code, index, module, saveImport);
    const { params, result } = functions[index];
    const called = wasm.call(typeIndexes.length, ...params.map(zeroOf));
    const stored = result === NO_RESULT ? called : store(result, int(ADDRESS.result), called);
    cases.push(when(isEqual(load(int(ADDRESS.function)), int(index)), stored, [OP.return]));
    codes[index - imports.length] = own;
    codes.push(resuming);
    typeIndexes.push(typeIndexes[index]);
  }
  const plainType = types.findIndex((it) => it.params.length === 0 && it.result === NO_RESULT);
  invariant(plainType >= 0, 'the module has no type without parameters and results');
  codes.push([0, ...cases.flat(), END]);
  const resume = [...sized([...Buffer.from(RESUME_EXPORT)]), 0, ...unsigned(typeIndexes.length)];
  const written = new Map<number, wasm.Code>([...sections].map(([id, bytes]) => [id, [...bytes]]));
  typeIndexes.push(plainType);
  written.set(SECTION.function, list(typeIndexes.slice(imports.length).map(unsigned)));
  written.set(SECTION.export, extended(sections.get(SECTION.export) ?? Uint8Array.of(0), resume));
  written.set(SECTION.code, list(codes.map(sized)));
  const parts = [...written].flatMap(([id, content]) => [[id], sized(content)]);
  return Uint8Array.from(wasm.PREAMBLE.concat(...parts));
}

/** A section's list with one more item. */
function extended(content: Uint8Array, item: wasm.Code): wasm.Code {
  const reader = new Reader(content);
  return [...unsigned(reader.number() + 1), ...content.subarray(reader.at), ...item];
}

function readTypes(reader: Reader): Signature[] {
  return reader.list(() => {
    reader.byte();
    const params = reader.list(() => reader.byte());
    const results = reader.list(() => reader.byte());
    invariant(results.length <= 1, 'the module has a function with several results');
    return { params, result: results.at(0) ?? NO_RESULT };
  });
}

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
import { invariant, OutputBuffer } from '../../runtime/index.ts';
import { functionsReaching } from '../call-graph.ts';
import {
  call,
  END,
  int,
  isEqual,
  load,
  NO_RESULT,
  sized,
  store,
  unsigned,
  when,
  zeroOf,
  type Code,
} from '../instructions.ts';
import {
  HEADER_BYTES,
  OP,
  readBodies,
  Reader,
  readImports,
  readLocals,
  readSections,
  SECTION,
  type Body,
} from '../wasm-reader.ts';
import { FunctionParser, type ModuleFacts, type Signature } from './function-tree.ts';
import { FunctionWriter } from './function-writer.ts';
import { ADDRESS, RESUME_EXPORT } from './layout.ts';

const FUNCTION_BYTES = 64 * 1024;

/**
 * @param suspending the imports that may suspend the program, as may any indirect call. The first
 *   also takes each saved frame; it has no parameters and one result.
 */
export function suspendable(binary: Uint8Array, suspending: readonly string[]): Uint8Array {
  const sections = readSections(binary);
  const contentOf = (id: number): Uint8Array => sections.get(id) ?? Uint8Array.of(0);
  const types = readTypes(new Reader(contentOf(SECTION.type)));
  const imports = readImports(contentOf(SECTION.import));
  const declared = new Reader(contentOf(SECTION.function));
  const typeIndexes = [
    ...imports.functions.map(({ type }) => type),
    ...declared.list(() => declared.number()),
  ];
  const bodies = readBodies(contentOf(SECTION.code), imports.functions.length);
  const saveImport = imports.functions.findIndex(({ name }) => name === suspending[0]);
  const module: ModuleFacts = {
    types,
    functions: typeIndexes.map((index) => types[index]),
    globals: [...imports.globals, ...readGlobals(new Reader(contentOf(SECTION.global)))],
    maySuspend: functionsReaching(binary, suspending),
  };
  const ordinary: Uint8Array[] = [];
  const resuming: Body[] = [];
  const out = new OutputBuffer(FUNCTION_BYTES);
  for (const body of bodies) {
    if (!module.maySuspend[body.index]) {
      ordinary.push(body.code);
      continue;
    }
    const writer = writerOf(body, module, saveImport, out);
    const write = (isResuming: boolean): Uint8Array => {
      out.length = 0;
      writer.write(isResuming);
      return out.bytes.slice(0, out.length);
    };
    ordinary.push(write(false));
    resuming.push({ index: body.index, code: write(true) });
  }
  const plainType = types.findIndex((it) => it.params.length === 0 && it.result === NO_RESULT);
  invariant(plainType >= 0, 'the module has no type without parameters and results');
  const addedTypes = [...resuming.map(({ index }) => typeIndexes[index]), plainType];
  const resumeIndex = typeIndexes.length + resuming.length;
  const resumeExport = [...sized([...Buffer.from(RESUME_EXPORT)]), 0, ...unsigned(resumeIndex)];
  const codes = [...ordinary, ...resuming.map(({ code }) => code), resumeCode(resuming, module)];
  const changed = new Map<number, Uint8Array>([
    [SECTION.function, extended(contentOf(SECTION.function), addedTypes.map(unsigned))],
    [SECTION.export, extended(contentOf(SECTION.export), [resumeExport])],
    [SECTION.code, Buffer.concat([bytesOf(codes.length), ...codes.flatMap(withSize)])],
  ]);
  return Buffer.concat([
    binary.subarray(0, HEADER_BYTES),
    ...[...sections].flatMap(([id, content]) => [
      Uint8Array.of(id),
      ...withSize(changed.get(id) ?? content),
    ]),
  ]);
}

const bytesOf = (value: number): Uint8Array => Uint8Array.from(unsigned(value));
const withSize = (content: Uint8Array): Uint8Array[] => [bytesOf(content.length), content];

/** A section's list with further items. */
function extended(content: Uint8Array, items: readonly Code[]): Uint8Array {
  const reader = new Reader(content);
  const count = bytesOf(reader.number() + items.length);
  return Buffer.concat([count, content.subarray(reader.at), Uint8Array.from(items.flat())]);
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

function readGlobals(reader: Reader): number[] {
  return reader.list(() => {
    const type = reader.byte();
    reader.byte();
    for (let code = reader.byte(); code !== END; code = reader.byte()) reader.skipOperands(code);
    return type;
  });
}

function writerOf(
  { index, code }: Body,
  module: ModuleFacts,
  saveImport: number,
  out: OutputBuffer,
): FunctionWriter {
  const reader = new Reader(code);
  const { params, result } = module.functions[index];
  const locals = [...params, ...readLocals(reader)];
  const body = new FunctionParser(reader, module, locals).sequence(0);
  const paramCount = params.length;
  return new FunctionWriter({ index, code, body, paramCount, locals, result, saveImport }, out);
}

/** Calls the resuming version of the saved frame's function, and stores its result. */
function resumeCode(resuming: readonly Body[], { functions }: ModuleFacts): Uint8Array {
  const cases = resuming.flatMap(({ index }, at) => {
    const { params, result } = functions[index];
    const called = call(functions.length + at, ...params.map(zeroOf));
    return when(
      isEqual(load(int(ADDRESS.function)), int(index)),
      result === NO_RESULT ? called : store(result, int(ADDRESS.result), called),
      [OP.return],
    );
  });
  return Uint8Array.from([0, ...cases, END]);
}

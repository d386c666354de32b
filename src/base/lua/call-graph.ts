/** Finds the functions of a WebAssembly module from which an import can be reached. */
import {
  OP,
  readBodies,
  Reader,
  readImports,
  readLocals,
  readSections,
  SECTION,
} from './wasm-reader.ts';

/** By function index: whether it is one of the imports, calls indirectly, or calls such a function. */
export function functionsReaching(binary: Uint8Array, imports: readonly string[]): boolean[] {
  const sections = readSections(binary);
  const { functions } = readImports(sections.get(SECTION.import));
  const bodies = readBodies(sections.get(SECTION.code), functions.length);
  const callers = Array.from({ length: functions.length + bodies.length }, (): number[] => []);
  const found = new Set(
    imports.map((wanted) => functions.findIndex(({ name }) => name === wanted)),
  );
  for (const { index, code } of bodies) {
    const reader = new Reader(code);
    readLocals(reader);
    while (reader.at < code.length) {
      const operation = reader.byte();
      if (operation === OP.callIndirect) found.add(index);
      if (operation === OP.call) callers[reader.number()].push(index);
      else reader.skipOperands(operation);
    }
  }
  for (const index of found) for (const caller of callers[index]) found.add(caller);
  return callers.map((_, index) => found.has(index));
}

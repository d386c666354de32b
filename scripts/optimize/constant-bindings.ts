/**
 * Lets V8 treat the functions, classes and constants of a bundle as constant.
 *
 * It does so only for a `const` that is neither imported nor exported. Any other binding is loaded and
 * checked at every use, also where the function is inlined. So declarations become `const`, and imports and
 * exports go through copies. Bindings that are assigned anywhere stay as they are.
 */
import { posix } from 'node:path';
import { Visitor, type ModuleExportName, type Program, type Span } from 'oxc-parser';
import { edited, parse, type Edit } from './edits.ts';

/**
 * @param chunks their code by path. None may be part of an import cycle, in which an import could be
 *   copied before it has a value.
 */
export function withConstantBindings(chunks: ReadonlyMap<string, string>): Map<string, string> {
  const parsed = new Map([...chunks].map(([path, code]) => [path, new Chunk(code)]));
  return new Map(
    [...parsed].map(([path, chunk]) => [
      path,
      chunk.rewritten((source) => parsed.get(posix.join(posix.dirname(path), source))),
    ]),
  );
}

class Chunk {
  readonly #code: string;
  readonly #program: Program;
  readonly #edits: Edit[] = [];
  /** Declarations that come before all other code, as functions and imports do. */
  readonly #hoisted: string[] = [];
  readonly #copiesForExport: string[] = [];
  readonly #constants = new Set<string>();
  readonly #constantExports = new Set<string>();

  constructor(code: string) {
    this.#code = code;
    this.#program = parse(code);
    this.#declareConstants();
    this.#copyExports();
  }

  #replace({ start, end }: Span, text: string): void {
    this.#edits.push({ start, end, text });
  }

  #declareConstants(): void {
    const code = this.#code;
    const assigned = assignedNames(code, this.#program);
    for (const statement of this.#program.body) {
      const { start, end } = statement;
      if (statement.type === 'FunctionDeclaration') {
        const { id } = statement;
        if (id === null || assigned.has(id.name)) continue;
        const value = code.slice(start, id.start) + code.slice(id.end, end);
        this.#hoisted.push(`const ${id.name} = ${value};`);
        this.#replace(statement, '');
        this.#constants.add(id.name);
      } else if (statement.type === 'VariableDeclaration' && statement.declarations.length === 1) {
        const [{ id, init }] = statement.declarations;
        if (id.type !== 'Identifier') continue;
        // The bundler writes a class declaration as `var Name = class`.
        const isClass = init?.type === 'ClassExpression' && !assigned.has(id.name);
        if (isClass) this.#replace({ start, end: id.start }, 'const ');
        if (isClass || statement.kind === 'const') this.#constants.add(id.name);
      }
    }
  }

  #copyExports(): void {
    for (const statement of this.#program.body) {
      if (statement.type !== 'ExportNamedDeclaration' || statement.source !== null) continue;
      for (const specifier of statement.specifiers) {
        const [local, exported] = [specifier.local, specifier.exported].map(nameOf);
        if (!this.#constants.has(local)) continue;
        this.#copiesForExport.push(`const ${exported}$export = ${local};`);
        this.#replace(specifier, `${exported}$export as ${exported}`);
        this.#constantExports.add(exported);
      }
    }
  }

  rewritten(chunkAt: (source: string) => Chunk | undefined): string {
    for (const statement of this.#program.body) {
      if (statement.type !== 'ImportDeclaration') continue;
      const source = chunkAt(statement.source.value);
      for (const specifier of statement.specifiers) {
        if (source === undefined || specifier.type !== 'ImportSpecifier') continue;
        const [local, imported] = [specifier.local.name, nameOf(specifier.imported)];
        if (!source.#constantExports.has(imported)) continue;
        this.#hoisted.push(`const ${local} = ${local}$import;`);
        this.#replace(specifier, `${imported} as ${local}$import`);
      }
    }
    return [...this.#hoisted, edited(this.#code, this.#edits), ...this.#copiesForExport].join('\n');
  }
}

const nameOf = (name: ModuleExportName): string => ('name' in name ? name.name : name.value);

/** Ignores scopes, and takes all names of a pattern: a false positive only costs speed. */
function assignedNames(code: string, program: Program): Set<string> {
  const names = new Set<string>();
  const note = ({ type, start, end }: Span & { readonly type: string }): void => {
    if (type === 'MemberExpression' || type === 'VariableDeclaration') return;
    for (const name of code.slice(start, end).split(/[^\p{ID_Continue}$]+/u)) names.add(name);
  };
  new Visitor({
    AssignmentExpression: ({ left }) => note(left),
    UpdateExpression: ({ argument }) => note(argument),
    ForInStatement: ({ left }) => note(left),
    ForOfStatement: ({ left }) => note(left),
  }).visit(program);
  return names;
}

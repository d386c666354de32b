/**
 * Rewrites an ES module as the body of a generator function, so that it can be evaluated any number
 * of times and then collected. Node.js evaluates a module once, and never frees it.
 *
 * The first step of the generator hands out getters for the exports, so that function declarations
 * are available in an import cycle; the second runs the module. Imports are properties of an
 * enclosing `with` scope, and so stay live. Lines keep their numbers.
 */
import { parse, type AnyNode, type Identifier, type Literal, type Pattern } from 'acorn';

/** The names by which rewritten code reaches its loader. */
export const HOOKS = { import: '$simImport', meta: '$simMeta', export: '$simExport' } as const;
const DEFAULT = '$simDefault';

/** `name` is undefined for the whole namespace. */
export interface Binding {
  readonly as: string;
  readonly from: string;
  readonly name: string | undefined;
}

export interface EsModule {
  /** A function expression. */
  readonly code: string;
  /** The length of what precedes the source on its first line. */
  readonly prefixLength: number;
  /** Whether its second step returns a promise. It then hands out its getters in that step. */
  readonly isAsync: boolean;
  /** Its own exports. */
  readonly names: readonly string[];
  /** The specifiers of its static imports, in order. */
  readonly requests: readonly string[];
  readonly imports: readonly Binding[];
  readonly reexports: readonly Binding[];
  /** The specifiers of `export * from`. */
  readonly stars: readonly string[];
}

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

const nameOf = (node: Identifier | Literal): string =>
  node.type === 'Identifier' ? node.name : String(node.value);

/** @throws {SyntaxError} */
export function rewriteModule(source: string): EsModule {
  const program = parse(source, {
    ecmaVersion: 'latest',
    sourceType: 'module',
    preserveParens: true,
  });
  const edits: Edit[] = [];
  const isAsync = visit(program, edits, true);
  const [requests, stars]: string[][] = [[], []];
  const [imports, reexports]: Binding[][] = [[], []];
  const locals = new Map<string, string>();
  for (const node of program.body) {
    const from = 'source' in node && node.source ? String(node.source.value) : '';
    if (from !== '') requests.push(from);
    const cut = (end: number, text = ';'): number => edits.push({ start: node.start, end, text });
    if (node.type === 'ImportDeclaration') {
      for (const one of node.specifiers) {
        const name = one.type === 'ImportSpecifier' ? nameOf(one.imported) : 'default';
        const isWhole = one.type === 'ImportNamespaceSpecifier';
        imports.push({ as: one.local.name, from, name: isWhole ? undefined : name });
      }
      cut(node.end);
    } else if (node.type === 'ExportAllDeclaration') {
      if (node.exported) reexports.push({ as: nameOf(node.exported), from, name: undefined });
      else stars.push(from);
      cut(node.end);
    } else if (node.type === 'ExportNamedDeclaration') {
      const { declaration, specifiers } = node;
      for (const { local, exported } of specifiers) {
        if (from === '') locals.set(nameOf(exported), nameOf(local));
        else reexports.push({ as: nameOf(exported), from, name: nameOf(local) });
      }
      const ids =
        declaration?.type === 'VariableDeclaration' ? declaration.declarations : [declaration];
      for (const name of ids.flatMap((one) => namesIn(one?.id))) locals.set(name, name);
      cut(declaration?.start ?? node.end);
    } else if (node.type === 'ExportDefaultDeclaration') {
      const { declaration } = node;
      const id = declaration.type.endsWith('Declaration') && 'id' in declaration && declaration.id;
      locals.set('default', id ? id.name : DEFAULT);
      cut(declaration.start, id ? ';' : `const ${DEFAULT}=`);
      if (!id) edits.push({ start: node.end, end: node.end, text: ';' });
    }
  }
  const getters = [...locals].map(([name, local]) => `[${JSON.stringify(name)},()=>${local}]`);
  const exporting = `${HOOKS.export}([${getters.join()}]);`;
  // An asynchronous generator would delay the module's start, and so change the order of imports.
  const prefix = `function*(){'use strict';${isAsync ? `yield;return(async()=>{${exporting}` : `${exporting}yield;`}`;
  const code = `${prefix}${applied(source, edits)}\n${isAsync ? '})()' : ''}}`;
  const names = [...locals.keys()];
  return { code, prefixLength: prefix.length, isAsync, names, requests, imports, reexports, stars };
}

/** Leads the `import()` calls of a CommonJS module to its loader. */
export function rewriteScript(source: string): string {
  // Most matches are types in comments, which are not worth a parse.
  if (!/^(?!\s*(?:\/?\*|\/\/)).*\bimport\s*\(/m.test(source)) return source;
  const edits: Edit[] = [];
  visit(parse(source, { ecmaVersion: 'latest', sourceType: 'commonjs' }), edits, false);
  return applied(source, edits);
}

function namesIn(pattern: Pattern | null | undefined): string[] {
  switch (pattern?.type) {
    case 'Identifier':
      return [pattern.name];
    case 'ObjectPattern':
      return pattern.properties.flatMap((one) =>
        namesIn(one.type === 'Property' ? one.value : one),
      );
    case 'ArrayPattern':
      return pattern.elements.flatMap(namesIn);
    case 'RestElement':
      return namesIn(pattern.argument);
    case 'AssignmentPattern':
      return namesIn(pattern.left);
    default:
      return [];
  }
}

const isNode = (value: unknown): value is AnyNode =>
  typeof value === 'object' && value !== null && 'type' in value;

/**
 * Adds the edits for `import()` and `import.meta`.
 *
 * @returns whether the node has a top-level `await`
 */
function visit(node: AnyNode, edits: Edit[], isTopLevel: boolean): boolean {
  const { start, end } = node;
  if (node.type === 'ImportExpression') {
    edits.push({ start, end: start + 'import'.length, text: HOOKS.import });
  } else if (node.type === 'MetaProperty' && node.meta.name === 'import') {
    edits.push({ start, end, text: HOOKS.meta });
  }
  let awaits =
    node.type === 'AwaitExpression' ||
    (node.type === 'ForOfStatement' && node.await) ||
    (node.type === 'VariableDeclaration' && node.kind === 'await using');
  const isInside = isTopLevel && !node.type.includes('Function');
  for (const child of Object.values(node).flat()) {
    if (isNode(child) && visit(child, edits, isInside)) awaits = true;
  }
  return isTopLevel && awaits;
}

/** What an edit removes is filled with spaces, and keeps its line breaks. */
function applied(source: string, edits: readonly Edit[]): string {
  let [code, at] = ['', 0];
  for (const { start, end, text } of edits.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    const blank = source.slice(start, end).replaceAll(/[^\n]/g, ' ');
    code += source.slice(at, start) + text + blank.replace(new RegExp(`^ {0,${text.length}}`), '');
    at = end;
  }
  return code + source.slice(at);
}

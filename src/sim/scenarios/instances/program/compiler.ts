/**
 * Finds, reads and compiles the files of a program, once for all instances and seeds. Specifiers are
 * resolved by Node.js, and types are stripped by it, so a program loads here if it does there.
 */
import { existsSync, readFileSync } from 'node:fs';
import Module, { createRequire, isBuiltin } from 'node:module';
import { dirname, extname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Script } from 'node:vm';
import { fieldOf, outside } from '../sandbox/context.ts';
import { HOOKS, rewriteModule, rewriteScript, type EsModule } from './es-module.ts';

/** `factory` takes the values of `SCOPE`, and returns the function that runs the module. */
export type Compiled =
  | { readonly format: 'json'; readonly text: string }
  | { readonly format: 'commonjs'; readonly factory: unknown }
  | ({ readonly format: 'module'; readonly factory: unknown } & EsModule);

const SCOPE = `globalThis,global,${HOOKS.import},${HOOKS.meta},${HOOKS.export},$simImports`;
const COMMONJS = 'function(exports,require,module,__filename,__dirname){';

export class Compiler {
  readonly #compiled = new Map<string, Compiled>();
  readonly #resolved = new Map<string, string>();
  readonly #types = new Map<string, unknown>();

  /** @returns the path of a file, or the `node:` name of a built-in module */
  resolve(specifier: string, parent: string, how: 'import' | 'require'): string {
    if (isBuiltin(specifier)) return specifier.replace(/^(?:node:)?/, 'node:');
    return cached(this.#resolved, `${how} ${dirname(parent)} ${specifier}`, () =>
      how === 'require'
        ? createRequire(parent).resolve(specifier)
        : resolveImport(specifier, parent),
    );
  }

  compile(path: string): Compiled {
    return cached(this.#compiled, path, () => {
      const extension = extname(path);
      const text = readFileSync(path, 'utf8').replace(/^\uFEFF/, '');
      if (extension === '.json') return { format: 'json', text };
      const script = text.replace(/^#!/, '//');
      const type = /^\.[cm][jt]s$/.test(extension)
        ? extension.startsWith('.m')
          ? 'module'
          : 'commonjs'
        : this.#typeOf(dirname(path));
      try {
        const source = /^\.[cm]?ts$/.test(extension) ? Module.stripTypeScriptTypes(script) : script;
        return compileAs(type, source, path);
      } catch (error) {
        if (error instanceof Error) error.message = `${path}: ${error.message}`;
        throw error;
      }
    });
  }

  /** The `type` of the nearest package.json. */
  #typeOf(folder: string): unknown {
    return cached(this.#types, folder, () => {
      const file = join(folder, 'package.json');
      if (!existsSync(file)) return dirname(folder) === folder ? '' : this.#typeOf(dirname(folder));
      return fieldOf(JSON.parse(readFileSync(file, 'utf8').replace(/^\uFEFF/, '')), 'type') ?? '';
    });
  }
}

/** Only the first instance does this work, so it must leave no trace in the simulation. */
function cached<Value>(cache: Map<string, Value>, key: string, make: () => Value): Value {
  const value = cache.get(key) ?? outside(make);
  cache.set(key, value);
  return value;
}

function compileAs(type: unknown, source: string, path: string): Compiled {
  const compile = (before: string, code: string, prefixLength: number): unknown => {
    const start = `(function(${SCOPE}){${before}return `;
    const columnOffset = -start.length - prefixLength;
    return new Script(`${start}${code}})`, { filename: path, columnOffset }).runInThisContext();
  };
  if (type === 'module') {
    const module = rewriteModule(source);
    const factory = compile('with($simImports)', module.code, module.prefixLength);
    return { format: 'module', factory, ...module };
  }
  try {
    const code = `${COMMONJS}${rewriteScript(source)}\n}`;
    return { format: 'commonjs', factory: compile('', code, COMMONJS.length) };
  } catch (error) {
    // Without a `type`, the syntax decides.
    if (type === 'commonjs' || !/\b(?:import|export|await)\b/.test(source)) throw error;
    return compileAs('module', source, path);
  }
}

/** `import.meta.resolve` takes no parent, so a hook supplies it. */
function resolveImport(specifier: string, parent: string): string {
  const parentURL = pathToFileURL(parent).href;
  const hooks = Module.registerHooks({
    resolve: (name, context, next) => next(name, { ...context, parentURL }),
  });
  try {
    const url = import.meta.resolve(specifier);
    if (isBuiltin(url)) return url;
    const path = fileURLToPath(url);
    if (existsSync(path)) return path;
    const message = `Cannot find module '${path}' imported from ${parent}`;
    throw Object.assign(new Error(message), { code: 'ERR_MODULE_NOT_FOUND' });
  } finally {
    hooks.deregister();
  }
}

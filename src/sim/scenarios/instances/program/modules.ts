/** The modules of one instance: its own evaluation of each file, libraries included. */
import Module, { createRequire, isBuiltin } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { fieldOf, invoke, objectOf } from '../sandbox/context.ts';
import { globalObjectOf } from '../sandbox/globals.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import type { Compiled, Compiler } from './compiler.ts';
import type { Binding } from './es-module.ts';

type Format<Name> = Extract<Compiled, { format: Name }>;

/** A module as `import` sees it. */
interface Imported {
  readonly namespace: Record<string, unknown>;
  /** Set once it has begun to run and until its imports have; other modules then are in a cycle. */
  isLinking: boolean;
  /** Set while it, or one of its imports, awaits at the top level. */
  pending?: Promise<void> | undefined;
  failure?: { readonly error: unknown };
}

const realRequire = createRequire(import.meta.url);

export class Modules {
  readonly #sandbox: Sandbox;
  readonly #compiler: Compiler;
  readonly #entry: string;
  readonly #global: object;
  /** `require.cache` */
  readonly #required: Record<string, Module | undefined> = {};
  readonly #imported = new Map<string, Imported>();
  readonly #builtins: ReadonlyMap<string, unknown>;

  constructor(sandbox: Sandbox, compiler: Compiler, entry: string) {
    this.#sandbox = sandbox;
    this.#compiler = compiler;
    this.#entry = entry;
    this.#global = globalObjectOf(sandbox);
    const refuse = (): never => {
      throw sandbox.escape('a module loader hook', 'Run the compiled program, without the loader');
    };
    const own: Readonly<Record<PropertyKey, unknown>> = {
      ...{ __proto__: null, _cache: this.#required, register: refuse, registerHooks: refuse },
      createRequire: (from: string | URL) =>
        this.#requireFor(String(from).startsWith('file:') ? fileURLToPath(from) : String(from)),
    };
    const module = new Proxy(Module, { get: (real, name) => own[name] ?? fieldOf(real, name) });
    this.#builtins = new Map<string, unknown>([
      ['node:process', sandbox.ownProcess],
      ['node:module', module],
    ]);
  }

  /** @returns a promise if the program awaits at the top level */
  start(): Promise<void> | undefined {
    return this.#import(this.#entry).pending;
  }

  builtin(name: string): unknown {
    if (!isBuiltin(name)) return undefined;
    return this.#builtins.get(name.replace(/^(?:node:)?/, 'node:')) ?? realRequire(name);
  }

  /** A program may catch this error and use its JavaScript fallback, as many libraries do. */
  refuseNative(path: string): never {
    const { loop, name } = this.#sandbox;
    const message = `the native module ${path} cannot be loaded in a simulation`;
    this.#sandbox.note = `. Before that, ${message}`;
    loop.warn('native', `${name} runs without a part of its code: ${message}`);
    throw Object.assign(new Error(message), { code: 'ERR_DLOPEN_DISABLED' });
  }

  #compile(path: string): Compiled {
    return path.endsWith('.node') ? this.refuseNative(path) : this.#compiler.compile(path);
  }

  #requireFor(parent: string): (specifier: string) => unknown {
    const resolve = (specifier: string, options?: { paths?: string[] }): string => {
      if (isBuiltin(specifier)) return specifier;
      if (options !== undefined) return createRequire(parent).resolve(specifier, options);
      return this.#compiler.resolve(specifier, parent, 'require');
    };
    const require = (specifier: string): unknown => this.#require(resolve(specifier), parent);
    return Object.assign(require, {
      resolve: Object.assign(resolve, {
        paths: (of: string) => createRequire(parent).resolve.paths(of),
      }),
      cache: this.#required,
      main: this.#required[this.#entry],
      extensions: { ...objectOf(fieldOf(Module, '_extensions')) },
    });
  }

  #require(path: string, parent?: string): unknown {
    if (isBuiltin(path)) return this.builtin(path);
    const known = this.#required[path];
    if (known !== undefined) return known.exports;
    const compiled = this.#compile(path);
    if (compiled.format === 'module') return this.#requireEsModule(path);
    const module = new Module(path);
    this.#required[path] = module;
    const require = this.#requireFor(path);
    Object.assign(module, {
      filename: path,
      require,
      paths: invoke(fieldOf(Module, '_nodeModulePaths'), [dirname(path)]),
    });
    Object.defineProperty(module, 'parent', { value: this.#required[parent ?? ''] ?? null });
    try {
      if (compiled.format === 'json') {
        Reflect.set(module, 'exports', JSON.parse(compiled.text));
      } else {
        const run = invoke(compiled.factory, this.#scopeOf(path));
        invoke(run, [module.exports, require, module, path, dirname(path)], module.exports);
      }
    } catch (error) {
      Reflect.deleteProperty(this.#required, path);
      throw error;
    }
    module.loaded = true;
    return module.exports;
  }

  #requireEsModule(path: string): unknown {
    const { namespace, pending } = this.#import(path);
    if (pending !== undefined) {
      const message = `require() cannot load ${path}, which uses top-level await`;
      throw Object.assign(new Error(message), { code: 'ERR_REQUIRE_ASYNC_MODULE' });
    }
    if ('module.exports' in namespace) return namespace['module.exports'];
    if (!('default' in namespace && !('__esModule' in namespace))) return namespace;
    const getters = Object.getOwnPropertyDescriptors(namespace);
    return Object.defineProperties({ __esModule: true }, getters);
  }

  #scopeOf(path: string): unknown[] {
    const importLater = async (specifier: unknown): Promise<unknown> => {
      // The importing module runs to its end first.
      await Promise.resolve();
      const { namespace, pending } = this.#import(
        this.#compiler.resolve(String(specifier), path, 'import'),
      );
      await pending;
      return namespace;
    };
    return [this.#global, this.#global, importLater];
  }

  #import(path: string): Imported {
    const known = this.#imported.get(path);
    if (known?.failure !== undefined) throw known.failure.error;
    if (known !== undefined) return known;
    const compiled = isBuiltin(path) ? undefined : this.#compile(path);
    const namespace: Record<string, unknown> = {};
    Object.setPrototypeOf(namespace, null);
    Object.defineProperty(namespace, Symbol.toStringTag, { value: 'Module' });
    const imported: Imported = { namespace, isLinking: true };
    this.#imported.set(path, imported);
    try {
      if (compiled?.format === 'module')
        imported.pending = this.#evaluate(path, compiled, imported);
      else exportAll(namespace, this.#require(path), compiled?.format === 'json');
    } catch (error) {
      imported.failure = { error };
      throw error;
    }
    imported.isLinking = false;
    return imported;
  }

  #evaluate(path: string, module: Format<'module'>, own: Imported): Promise<void> | undefined {
    const paths = new Map(
      module.requests.map((from) => [from, this.#compiler.resolve(from, path, 'import')]),
    );
    const sourceOf = (from: string): Imported => this.#import(paths.get(from) ?? from);
    const bind = (owner: object, { as, from, name }: Binding): void =>
      define(owner, as, () =>
        name === undefined ? sourceOf(from).namespace : sourceOf(from).namespace[name],
      );
    const imports = {};
    Object.setPrototypeOf(imports, null);
    for (const binding of module.imports) bind(imports, binding);
    for (const binding of module.reexports) bind(own.namespace, binding);
    for (const name of module.names) define(own.namespace, name, () => undefined);
    const exportLocals = (getters: ReadonlyArray<[string, () => unknown]>): void => {
      for (const [name, get] of getters) define(own.namespace, name, get);
    };
    const scope = [...this.#scopeOf(path), this.#metaOf(path), exportLocals, imports];
    const steps = invoke(invoke(module.factory, scope), []);
    const step = (): unknown => fieldOf(invoke(fieldOf(steps, 'next'), [], steps), 'value');
    step();
    const awaited = module.requests.flatMap((from) => sourceOf(from).pending ?? []);
    for (const from of module.stars) {
      for (const name of Object.keys(sourceOf(from).namespace)) {
        if (name !== 'default' && !(name in own.namespace))
          bind(own.namespace, { as: name, from, name });
      }
    }
    for (const { from, name } of [...module.imports, ...module.reexports]) {
      const { namespace, isLinking } = sourceOf(from);
      if (name === undefined || name in namespace || isLinking) continue;
      throw new SyntaxError(
        `${path}: the module '${from}' does not provide an export named '${name}'`,
      );
    }
    if (awaited.length === 0 && !module.isAsync) return void step();
    const done = awaited.length === 0 ? Promise.resolve(step()) : Promise.all(awaited).then(step);
    return done.then(() => (own.pending = undefined));
  }

  #metaOf(path: string): object {
    return {
      ...{ url: pathToFileURL(path).href, filename: path, dirname: dirname(path) },
      main: path === this.#entry,
      resolve: (specifier: string): string => {
        if (/^[./]/.test(specifier)) return new URL(specifier, pathToFileURL(path)).href;
        const found = this.#compiler.resolve(specifier, path, 'import');
        return isBuiltin(found) ? found : pathToFileURL(found).href;
      },
    };
  }
}

function define(owner: object, name: string, get: () => unknown): void {
  Object.defineProperty(owner, name, { get, enumerable: true, configurable: true });
}

/** The namespace of a module that is not an ES module. Names that it inherits count too. */
function exportAll(namespace: object, exports: unknown, isJson: boolean): void {
  const names = new Set(isJson ? [] : Object.getOwnPropertyNames(objectOf(exports)));
  for (const name in isJson ? {} : objectOf(exports)) names.add(name);
  for (const name of names) {
    const isHidden = typeof exports === 'function' && /^(?:arguments|caller|prototype)$/.test(name);
    if (!isHidden) define(namespace, name, () => fieldOf(exports, name));
  }
  define(namespace, 'default', () => exports);
}

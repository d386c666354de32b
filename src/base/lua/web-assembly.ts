/** The parts of the `WebAssembly` API in use. TypeScript has its types only in the DOM library. */

/** Compiled code. */
export interface WasmModule {
  readonly [Symbol.toStringTag]: string;
}

export interface WasmMemory {
  readonly buffer: ArrayBuffer;
  grow(pages: number): number;
}

type Imports = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

interface Platform {
  readonly Module: {
    new (bytes: Uint8Array): WasmModule;
    imports(of: WasmModule): ReadonlyArray<{ readonly module: string; readonly name: string }>;
  };
  readonly Memory: new (pages: { initial: number; maximum: number }) => WasmMemory;
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- only the caller knows what a module exports
  readonly Instance: new <Exports>(
    of: WasmModule,
    imports: Imports,
  ) => { readonly exports: Exports };
}

declare const WebAssembly: Platform;

export const { Module, Instance, Memory } = WebAssembly;

/**
 * Two rewrites of the bundled request path that let V8 compile it to faster code: `plain-fields.ts`
 * and `constant-bindings.ts`. The sources also run without them.
 */
import { normalizePath, type Plugin } from 'vite';
import { withConstantBindings } from './constant-bindings.ts';
import { withPlainFields } from './plain-fields.ts';

/** Paths below `src`. */
const REQUEST_PATH =
  /^\/(engine|node|proxy|base\/(lua|rdb|resp|runtime(?!\/node\/tls\/(?!ffi))))\/.*\.ts$/;

export function optimizeRequestPath(sources: string): Plugin {
  const root = normalizePath(sources);
  const isOnPath = (id: string): boolean =>
    id.startsWith(root) && REQUEST_PATH.test(id.slice(root.length));
  return {
    name: 'optimize-request-path',
    enforce: 'pre',
    outputOptions: (options) => ({ ...options, topLevelVar: false }),
    transform: (code, id) => (isOnPath(id) ? withPlainFields(code) : undefined),
    generateBundle: {
      order: 'post',
      handler(_, bundle) {
        const all = Object.values(bundle).filter((file) => file.type === 'chunk');
        const imports = new Map(all.map((chunk) => [chunk.fileName, chunk.imports]));
        const chunks = all.filter(
          ({ moduleIds, fileName }) => moduleIds.some(isOnPath) && !isInCycle(fileName, imports),
        );
        const codes = withConstantBindings(new Map(chunks.map((it) => [it.fileName, it.code])));
        for (const chunk of chunks) chunk.code = codes.get(chunk.fileName) ?? chunk.code;
      },
    },
  };
}

function isInCycle(path: string, imports: ReadonlyMap<string, readonly string[]>): boolean {
  const reached = new Set(imports.get(path));
  for (const each of reached) for (const next of imports.get(each) ?? []) reached.add(next);
  return reached.has(path);
}

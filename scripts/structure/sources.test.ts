import { expect, it } from 'vitest';
import { parseSource } from './sources.ts';

it('extracts imports, re-exports and mentioned paths in every form', () => {
  const { imports, exports, names, mentions } = parseSource(
    'src/node/pause.ts',
    `import { readFileSync } from 'node:fs';
     import type { CacheNode as Whole } from './node.ts';
     import { type Reply, write } from '../resp/index.ts';
     export * from './turn.ts';
     export { Clients } from './clients.ts';
     // import { Nothing } from './comment.ts'; see \`watching/\` and \`session.ts\`, not \`CacheNode\`.
     export const late = () => import('../lua/index.ts');`,
  );
  expect(imports).toEqual(['src/node/node.ts', 'src/resp/index.ts', 'src/lua/index.ts']);
  expect(exports).toEqual(['src/node/turn.ts', 'src/node/clients.ts']);
  expect(mentions).toEqual(['watching/', 'session.ts']);
  expect([...names]).toEqual(['readFileSync', 'CacheNode', 'Reply', 'write']);
});

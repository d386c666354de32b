import { expect, it } from 'vitest';
import { wrongMentions } from './mentions.ts';
import { parseSource } from './sources.ts';

const sourcesOf = (files: Record<string, string>) =>
  new Map(Object.entries(files).map(([path, text]) => [path, parseSource(path, text)]));

it('a file named in a comment must exist relative to its folder or an ancestor', () => {
  const there = ['src/cluster/wire.ts', 'src/node/lease.ts', 'docs/errors.md'];
  const text = '// `lease.ts`, `cluster/wire.ts`, `docs/errors.md`, `wire.ts`, `settings.yaml:`';
  const sources = sourcesOf({ 'src/node/pause.ts': text });
  expect(wrongMentions(sources, (path) => there.includes(path))).toEqual([
    'src/node/pause.ts names wire.ts, which is not there',
  ]);
});

/**
 * Says where the files of `src` are entangled, and where a reader is sent astray; tests apart. Ends
 * with 1 if there is anything to say.
 *
 * Whoever reads one file of a circle of imports is led to all of them, types included. And a part
 * that takes the whole `CacheNode` does not say what it needs: it is to declare a host of its own.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { arrowsToRemove, circlesOf } from './structure/circles.ts';
import { wrongMentions } from './structure/mentions.ts';
import { readSources } from './structure/sources.ts';

const CIRCLE_FILES_MAX = 15;
/** The process, the simulator, and the cache in memory. */
const CACHE_NODE_IMPORTS_MAX = 3;
const ARROWS_SHOWN = 12;
/** The one file of nodes and proxies that knows which slot a key is kept in. */
const SLOTS = 'src/node/slots.ts';

const root = join(import.meta.dirname, '..');
const sources = readSources(root);
const findings: string[] = [];

const imports = new Map(
  [...sources].map(([path, source]) => [path, [...source.imports, ...source.exports]]),
);
for (const circle of circlesOf(imports)) {
  if (circle.length <= CIRCLE_FILES_MAX) break;
  const arrows = arrowsToRemove(imports, circle, CIRCLE_FILES_MAX);
  findings.push(
    `${circle.length} files import each other in a circle, and ${CIRCLE_FILES_MAX} may:`,
    ...circle.map((file) => `  ${file}`),
    'It is small enough without these imports:',
    ...arrows.slice(0, ARROWS_SHOWN).map(({ from, to }) => `  of ${to} in ${from}`),
    ...(arrows.length > ARROWS_SHOWN ? [`  and ${arrows.length - ARROWS_SHOWN} more`] : []),
  );
}

const users = [...sources].filter(([, { names }]) => names.has('CacheNode')).map(([path]) => path);
if (users.length > CACHE_NODE_IMPORTS_MAX) {
  findings.push(
    `${users.length} files import CacheNode, and ${CACHE_NODE_IMPORTS_MAX} may:`,
    ...users.map((file) => `  ${file}`),
    'Declare what the part needs of its node as an interface beside it, as FollowerHost does.',
  );
}

const reckoners = [...sources]
  .filter(([path]) => /^src\/(?:node|proxy)\//.test(path) && path !== SLOTS)
  .filter(([, { names }]) => names.has('slotOfKey'))
  .map(([path]) => path);
if (reckoners.length > 0) {
  findings.push(
    'Some namespaces keep all keys in one slot, which `slotOfKey` does not know:',
    ...reckoners.map((file) => `  ${file}`),
    `Say with a function of ${SLOTS} what the slot is for.`,
  );
}

findings.push(...wrongMentions(sources, (path) => existsSync(join(root, path))));

process.stdout.write(findings.map((line) => `${line}\n`).join(''));
process.exitCode = findings.length === 0 ? 0 : 1;

/**
 * Checks the structure of `src`, excluding tests: import cycles, broad dependencies, and comments
 * that name missing files. Exits with 1 if it finds anything.
 *
 * To understand one file of an import cycle, a reader needs all of them, so type imports count too.
 * A component that takes the whole `CacheNode` hides what it needs; it should declare its own host
 * interface.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { arrowsToRemove, cyclesOf } from './structure/circles.ts';
import { wrongMentions } from './structure/mentions.ts';
import { readSources } from './structure/sources.ts';

const CIRCLE_FILES_MAX = 15;
/** The real process, the simulator, and the in-memory cache. */
const CACHE_NODE_IMPORTS_MAX = 3;
const ARROWS_SHOWN = 12;
/** The only file of nodes and proxies that may compute the slot in which a key is stored. */
const SLOTS = 'src/node/slots.ts';

const root = join(import.meta.dirname, '..');
const sources = readSources(root);
const findings: string[] = [];

const imports = new Map(
  [...sources].map(([path, source]) => [path, [...source.imports, ...source.exports]]),
);
for (const circle of cyclesOf(imports)) {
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

const slotUsers = [...sources]
  .filter(([path]) => /^src\/(?:node|proxy)\//.test(path) && path !== SLOTS)
  .filter(([, { names }]) => names.has('slotOfKey'))
  .map(([path]) => path);
if (slotUsers.length > 0) {
  findings.push(
    'Some namespaces keep all keys in one slot, which `slotOfKey` does not know:',
    ...slotUsers.map((file) => `  ${file}`),
    `Say with a function of ${SLOTS} what the slot is for.`,
  );
}

findings.push(...wrongMentions(sources, (path) => existsSync(join(root, path))));

process.stdout.write(findings.map((line) => `${line}\n`).join(''));
process.exitCode = findings.length === 0 ? 0 : 1;

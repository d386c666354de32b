/**
 * Fails if a public type has been removed or narrowed since the snapshot. With `--update`, it then
 * records the additions. With `--since CHECKOUT`, it compares with that checkout instead.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { breaksBetween } from './public-types/compare.ts';
import { readPublicTypes } from './public-types/read.ts';
import { publicTypesSchema } from './public-types/shapes.ts';

const SNAPSHOT = join(import.meta.dirname, 'public-types', 'snapshot.json');

const { values } = parseArgs({
  options: { update: { type: 'boolean' }, since: { type: 'string' } },
});
const now = readPublicTypes(join(import.meta.dirname, '..'));
const before =
  values.since === undefined
    ? publicTypesSchema.parse(JSON.parse(readFileSync(SNAPSHOT, 'utf8')))
    : readPublicTypes(resolve(values.since));
const breaks = breaksBetween(before, now);
for (const line of breaks) console.log(line);
if (breaks.length > 0) process.exitCode = 1;
else if (values.update === true) {
  // One line for each type keeps the file and its changes short.
  const sections = Object.entries(now).map(([section, entries]) => {
    const lines = Object.entries(entries).map((pair) =>
      pair.map((it) => JSON.stringify(it)).join(': '),
    );
    return `"${section}": {\n${lines.toSorted().join(',\n')}\n}`;
  });
  writeFileSync(SNAPSHOT, `{\n${sections.join(',\n')}\n}\n`);
}

/**
 * `npm run libraries`: runs the main task of libraries for caching, sessions, rate limits, locks
 * and jobs on a node, through a proxy and on a cluster, and compares the results with redis-server.
 *
 * Each has a program in `libraries/` that fails unless every result is correct. Library names as
 * arguments limit the run to those.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { redisServerIsMissing } from '../test/harness/redis-server.ts';
import { formatted } from './formatted.ts';
import { LIBRARIES } from './libraries/list.ts';
import {
  folder,
  installFromCondaForge,
  installFromDebian,
  installFromNpm,
  versionOf,
} from './libraries/packages.ts';
import { librariesPage, librariesTable, type Row } from './libraries/page.ts';
import { prepareProgram, runProgram } from './libraries/run.ts';
import { startServers, TARGETS, type Target } from './libraries/servers.ts';

const PAGE = join(import.meta.dirname, '../docs/libraries.md');
/** The rows so far, for `--resume`. */
const PROGRESS = join(folder, 'progress.json');

const { values: flags, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    /** Installs Debian's packages first. */
    debian: { type: 'boolean', default: false },
    /** Installs conda-forge's packages first, with `micromamba`. */
    conda: { type: 'boolean', default: false },
    /** Continues an interrupted run. */
    resume: { type: 'boolean', default: false },
    /** Writes docs/libraries.md. */
    save: { type: 'boolean', default: false },
  },
});
const unknown = names.filter((name) => !LIBRARIES.some((library) => library.name === name));
if (unknown.length > 0 || (flags.save && names.length > 0)) {
  console.error(
    unknown.length > 0
      ? `unknown: ${unknown.join(', ')}; known are ${LIBRARIES.map(({ name }) => name).join(', ')}`
      : '--save writes the page of all libraries, so it takes no names',
  );
  process.exit(2);
}

if (redisServerIsMissing()) process.exit(1);
installFromNpm();
if (flags.debian) installFromDebian();
if (flags.conda) installFromCondaForge();
// oxlint-disable-next-line typescript/no-unsafe-assignment -- this script wrote the file
const earlier: readonly Row[] =
  flags.resume && existsSync(PROGRESS) ? JSON.parse(readFileSync(PROGRESS, 'utf8')) : [];
const rows: Row[] = [];
{
  await using servers = await startServers();
  for (const library of LIBRARIES) {
    if (names.length > 0 && !names.includes(library.name)) continue;
    const version = versionOf(library);
    const done = earlier.find(
      (row) => row.library.name === library.name && row.version === version,
    );
    if (done !== undefined) {
      rows.push(done);
      continue;
    }
    const command = version === undefined ? [] : prepareProgram(library);
    const targets = TARGETS.filter(
      (target) => library.hasCluster === true || !target.toLowerCase().endsWith('cluster'),
    );
    const run = async (target: Target) =>
      [target, await runProgram(command, target, servers.ports[target])] as const;
    const tried = version === undefined ? [] : targets;
    // These share their nodes, so they run in sequence to avoid receiving each other's messages.
    const apart: readonly Target[] = ['oneShard', 'split', 'cluster'];
    const outcomes = await Promise.all(tried.filter((target) => !apart.includes(target)).map(run));
    for (const target of apart.filter((one) => tried.includes(one))) {
      await servers.emptyCluster();
      outcomes.push(await run(target));
    }
    const row = { library, version, outcomes: Object.fromEntries(outcomes) };
    rows.push(row);
    writeFileSync(PROGRESS, JSON.stringify([...new Set([...rows, ...earlier])]));
    const results = outcomes.map(([target, { verdict, message }]) =>
      verdict === 'works' ? `${target} works` : `${target} ${verdict.toUpperCase()}: ${message}`,
    );
    process.stderr.write(`${library.name}: ${results.join('; ') || 'not installed'}\n`);
  }
}
const text = flags.save ? librariesPage(rows) : librariesTable(rows);
const page = formatted(PAGE, text);
process.stdout.write(page);
if (flags.save) writeFileSync(PAGE, page);

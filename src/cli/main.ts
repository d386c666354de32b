/** The entry point of the command line: configures oclif, runs one command and reports its error. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Errors, run, settings, type Interfaces } from '@oclif/core';
import { endWith } from '../base/runtime/node/end.ts';
import { versionOf } from './build.ts';
import { describeError, toCachectlError } from './failure.ts';
import { manifestIsStale, writeManifest } from './manifest.ts';
import { guardOutput } from './output/standard-output.ts';

const base = join(import.meta.dirname, '..');
const isCheckout = import.meta.filename.endsWith('.ts');

/** Runs one command line, and sets the exit code or exits with it. */
export async function main(argv: string[]): Promise<void> {
  // Node strips the types itself.
  settings.enableAutoTranspile = false;
  guardOutput();
  try {
    const server = serverOf(argv);
    const pjson = describePackage(server);
    // A stale manifest would hide commands, so all are loaded instead, which is slower.
    const ignoreManifest =
      server !== undefined ||
      (isCheckout && manifestIsStale(base) && !(await writeManifest(base, pjson)));
    const version = versionOf(pjson.version, base);
    await run(argv, { root: base, pjson, version, ignoreManifest });
  } catch (thrown) {
    if (thrown instanceof Errors.ExitError) return endWith(thrown.oclif.exit ?? 1);
    const error = toCachectlError(thrown);
    process.stderr.write(await describeError(error));
    endWith(error.exitCode);
  }
}

/** The file of the command, if it starts a server. The manifest would stay in its memory. */
function serverOf([role, verb]: readonly string[]): string | undefined {
  return ['node', 'meta', 'proxy'].includes(role) && verb === 'start' ? `${role}/start` : undefined;
}

/**
 * package.json, with oclif's configuration.
 *
 * @param files the commands that it has
 */
export function describePackage(files = '**/*'): Interfaces.PJSON {
  const text = readFileSync(join(dirname(base), 'package.json'), 'utf8');
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- our own package.json
  const pjson = JSON.parse(text) as Interfaces.PJSON;
  return {
    ...pjson,
    oclif: {
      bin: 'cachectl',
      description: 'A distributed cache that speaks the Redis Cluster protocol.',
      dirname: 'cachectl',
      topicSeparator: ' ',
      additionalHelpFlags: ['-h'],
      additionalVersionFlags: ['-v', '-V'],
      commands: {
        strategy: 'pattern',
        target: './commands',
        globPatterns: [`${files}.{js,ts}`, '!**/*.{d.ts,test.ts,test.js}'],
      },
      helpClass: './cli/help',
      hooks: { command_not_found: './cli/not-found' },
      exitCodes: {
        default: 1,
        failedFlagParsing: 2,
        failedFlagValidation: 2,
        violatedFlagConstraint: 2,
        invalidArgsSpec: 2,
        nonExistentFlag: 2,
        requiredArgs: 2,
        unexpectedArgs: 2,
      },
      topics: {
        cert: { description: 'Manage TLS certificates.' },
        cluster: { description: 'Stop the whole cluster for a warm restart.' },
        config: { description: 'Change the settings of running nodes.' },
        context: { description: 'Save and switch between clusters.' },
        event: { description: 'View the audit log.' },
        kv: { description: 'Read and write single keys.' },
        meta: { description: 'Run and manage meta peers.' },
        'meta:snapshot': { description: 'Back up and restore the metadata.' },
        move: { description: 'Manage shard moves between nodes.' },
        namespace: { description: 'Manage namespaces, the key spaces of a tenant.' },
        node: { description: 'Run and manage cache nodes.' },
        receipt: { description: 'View the writes that failovers may have lost.' },
        rollout: { description: 'Manage rollouts of settings.' },
        shard: { description: 'List shards and show where their copies are.' },
        sim: { description: 'Run the deterministic simulator.' },
        tenant: { description: 'Manage tenants: quotas, policies and secrets.' },
        'tenant:guardrail': { description: "Manage rules for a tenant's requests and keys." },
        token: { description: 'Manage admin tokens and their roles.' },
        upgrade: { description: 'Complete a rolling upgrade.' },
        user: { description: 'Manage ACL users of tenants.' },
      },
    },
  };
}

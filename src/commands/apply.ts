import { Flags } from '@oclif/core';
import { CachectlError, EXIT } from '../model/errors.ts';
import { few, plural } from '../model/few.ts';
import {
  changesOf,
  executePlan,
  NO_HASHES,
  planChanges,
  readLiveState,
  readSecretHashes,
  resolveSecrets,
  undoneRotations,
  type Ask,
  type Change,
} from '../tools/manifest/index.ts';
import { clock } from '../base/runtime/node/clock.ts';
import { random } from '../base/runtime/node/random.ts';
import { AdminCommand, adminFlags } from '../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../cli/input/confirm.ts';
import { disconnectFlag, overlapFlag } from '../cli/input/flags.ts';
import { progressBar, withProgress } from '../cli/output/progress.ts';
import { applyReport, deletionLines, undoneRotationsError } from '../cli/setup/apply-report.ts';
import { readManifest, readSecret } from '../cli/setup/manifest-files.ts';

export default class Apply extends AdminCommand {
  static override summary = 'Make the cluster match a manifest of tenants and settings.';
  static override description =
    'Creates and updates tenants, namespaces, users, guardrails, objectives and config ' +
    'documents. The manifest is checked before the first change. A second run changes ' +
    'nothing, and an interrupted run can be repeated. Only --prune deletes. See ' +
    'docs/manifests.md for the format, or run `cachectl manifest` for an example.';
  static override examples = [
    '<%= config.bin %> apply -f cluster.yaml',
    '<%= config.bin %> apply -f cluster.yaml --dry-run --exit-code',
    '<%= config.bin %> apply -f manifests/ --prune',
  ];
  static override flags = {
    file: Flags.string({
      char: 'f',
      summary: 'Manifest file, directory of .yaml, .yml and .json files, or - for standard input.',
      required: true,
      multiple: true,
    }),
    'dry-run': Flags.boolean({ summary: 'Only show the changes.' }),
    'exit-code': Flags.boolean({
      summary: 'Exit with 10 if there are changes.',
      dependsOn: ['dry-run'],
    }),
    'ignore-secrets': Flags.boolean({
      summary: 'Do not read or compare secrets, so that a viewer token is enough.',
      dependsOn: ['dry-run'],
    }),
    prune: Flags.boolean({ summary: 'Delete what the manifest does not declare, with its keys.' }),
    overlap: overlapFlag,
    disconnect: disconnectFlag,
    'undo-rotation': Flags.string({
      summary: 'Let the manifest restore a revoked secret of this tenant or TENANT:USER.',
      helpValue: '<login>',
      multiple: true,
    }),
    yes: yesFlag,
    ...adminFlags,
  };

  readonly #warned = new Set<string>();

  async run(): Promise<void> {
    const { flags } = await this.parse(Apply);
    const manifest = await readManifest(flags.file);
    const { secrets, warnings } = flags['ignore-secrets']
      ? { secrets: new Map<string, string>(), warnings: [] }
      : resolveSecrets(manifest, readSecret);
    for (const warning of warnings) this.warn(warning);

    const ask: Ask = async (name, input) => this.ask(flags, name, input);
    const hashes = secrets.size === 0 ? NO_HASHES : await hashesOf(ask);
    const live = await withProgress('reading the cluster', async () => readLiveState(ask));
    const { prune: prunes, overlap: overlapMs, disconnect, 'dry-run': isDryRun } = flags;
    const options = { prunes, overlapMs, disconnect, secrets, hashes, random };
    const plan = planChanges(manifest, live, { ...options, nowMs: clock.wallUs() / 1000 });
    const changes = changesOf(plan);
    const undone = [...(await undoneRotations(ask, manifest, live, options))].filter(
      ([login]) => flags['undo-rotation']?.includes(login) !== true,
    );
    if (undone.length > 0) {
      const error = undoneRotationsError(undone);
      if (!isDryRun) throw error;
      this.warn(`${error.message}, so apply would refuse it. ${error.hint}`);
    }
    if (isDryRun) {
      await this.print(applyReport(changes, true));
      if (flags['exit-code'] && changes.length > 0) this.exit(EXIT.changesPending);
      if (undone.length > 0) this.exit(EXIT.refused);
      return;
    }

    const deletions = deletionLines(changes);
    if (deletions.length > 0) {
      this.say(['--prune deletes:', ...deletions].join('\n'));
      // A renamed resource is a deletion and a creation, and may be a typo.
      const created = changes.flatMap(({ action, name }) => (action === 'create' ? [name] : []));
      if (created.length > 0) this.say(`It also creates ${few(created)}.`);
      await confirmOrRefuse(`Delete ${plural(deletions.length, 'resource')}?`, flags);
    }
    let applied = 0;
    await withProgress(
      () => `${progressBar(applied / changes.length)} ${applied} of ${changes.length} changes`,
      async () => executePlan(plan, ask, (count) => (applied = count)),
    );
    await this.print(applyReport(changes, false));
    const unknown = changes.filter(hasUnknownSecret).map(({ name }) => name);
    if (unknown.length === 0) return;
    this.say(
      `\nCreated with a random secret, which is not shown: ${few(unknown)}. Add \`secret\` to ` +
        'the manifest, or run `cachectl tenant rotate-secret` or `cachectl user rotate-secret`.',
    );
  }

  /** The cluster repeats some warnings for every tenant. */
  override warn(input: string | Error): string | Error {
    if (this.#warned.has(String(input))) return input;
    this.#warned.add(String(input));
    return super.warn(input);
  }
}

async function hashesOf(ask: Ask): ReturnType<typeof readSecretHashes> {
  return readSecretHashes(ask).catch((error: unknown) => {
    if (!(error instanceof CachectlError) || error.code !== 'ERR_CACHECTL_FORBIDDEN') throw error;
    const hint = 'Secrets need an admin token. To compare the rest: --dry-run --ignore-secrets';
    throw new CachectlError(error.code, error.message, { hint });
  });
}

function hasUnknownSecret({ action, kind, fields }: Change): boolean {
  if (action !== 'create' || (kind !== 'tenant' && kind !== 'user')) return false;
  return !fields.some(({ field, to }) => field === 'secret' || /\bnopass\b/.test(to ?? ''));
}

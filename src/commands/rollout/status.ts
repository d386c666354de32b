import { Flags } from '@oclif/core';
import { plural } from '../../model/few.ts';
import { CachectlError } from '../../model/errors.ts';
import type { RolloutView } from '../../meta/admin/index.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { rolloutReport } from '../../cli/admin/admin-views.ts';
import { pause } from '../../cli/output/pause.ts';
import { withProgress } from '../../cli/output/progress.ts';
import { optionalArgument } from '../../cli/input/arguments.ts';

const POLL_MS = 500;

export default class RolloutStatus extends AdminCommand {
  static override summary = 'Show the progress of rollouts.';
  static override description =
    'With --wait, exits with 1 if a rollout is paused or was rolled back.';
  static override examples = [
    '<%= config.bin %> rollout status',
    '<%= config.bin %> rollout status limits --wait',
  ];
  static override args = {
    document: optionalArgument('Name of the config document. Default: all documents.'),
  };
  static override flags = {
    wait: Flags.boolean({ summary: 'Wait until the nodes have the new version.' }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(RolloutStatus);
    const { document } = args;
    const input = document === undefined ? {} : { document };
    const poll = async () => (await this.ask(flags, 'rollout.status', input)).rollouts;
    let rollouts = await poll();
    if (flags.wait) {
      // A rollout that had already failed affects the exit code only if it is named.
      const isAsked = ({ document: name }: RolloutView) =>
        document !== undefined || begun.has(name);
      const begun = new Set(rollouts.filter(isInProgress).map(({ document: name }) => name));
      await withProgress(
        () => progressOf(rollouts),
        async () => {
          while (rollouts.some(isMoving)) {
            await pause(POLL_MS);
            rollouts = await poll();
          }
        },
      );
      await this.print(rolloutReport(rollouts));
      failUnlessDone(rollouts.filter(isAsked));
      return;
    }
    await this.print(rolloutReport(rollouts));
  }
}

const isInProgress = ({ phase }: RolloutView) => phase !== 'done' && phase !== 'rolled-back';
const isMoving = (rollout: RolloutView) => isInProgress(rollout) && !rollout.isPaused;

function progressOf(rollouts: readonly RolloutView[]): string {
  return rollouts
    .filter(isMoving)
    .map(({ document, version, phase, nodes }) => {
      return `${document} version ${version}: ${phase}, on ${plural(nodes.length, 'node')}`;
    })
    .join('; ');
}

/** @throws {CachectlError} `ERR_CACHECTL_FAILED` */
function failUnlessDone(rollouts: readonly RolloutView[]): void {
  const left = rollouts.filter(({ phase }) => phase !== 'done');
  const [first] = left;
  if (first === undefined) return;
  const failures = left.map(({ document, version, phase, error }) => {
    const what = `version ${version} of '${document}'`;
    if (phase !== 'rolled-back') return `the rollout of ${what} is paused`;
    return `${what} was rolled back${error === undefined ? '' : `: ${error}`}`;
  });
  const hint =
    first.phase === 'rolled-back'
      ? `See: cachectl config diff ${first.document}`
      : `To continue: cachectl rollout resume ${first.document}`;
  throw new CachectlError('ERR_CACHECTL_FAILED', failures.join('; '), { hint });
}

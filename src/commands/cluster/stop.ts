import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { few, plural } from '../../model/few.ts';
import { formatDuration } from '../../model/quantities.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { durationFlag } from '../../cli/input/flags.ts';
import { pause } from '../../cli/output/pause.ts';
import { withProgress } from '../../cli/output/progress.ts';

const POLL_MS = 100;
const EVENTS_MAX = 10_000;
const WAIT_MS = 300_000;

interface SaveResult {
  readonly name: string;
  readonly isSaved: boolean;
  readonly words: string;
}

export default class ClusterStop extends AdminCommand {
  static override summary = 'Stop all cache nodes and save their data, for a warm restart.';
  static override description =
    'Each node must run with --warm-restart. It stops serving, saves the shards that it is the ' +
    'primary of, and exits. The command returns when all nodes have saved. Meta peers and ' +
    'proxies keep running, and can then be stopped as usual. To resume, start the nodes again ' +
    'with the same names and data directories.';
  static override examples = [
    '<%= config.bin %> cluster stop --yes',
    '<%= config.bin %> cluster stop --keep-running --node-wait 15m',
  ];
  static override flags = {
    'keep-running': Flags.boolean({
      summary:
        'Nodes save but exit only at a signal, so that systemd or Kubernetes does not restart them.',
    }),
    'node-wait': durationFlag({ min: 0 })({
      summary:
        'After the first node is back, how long to wait for the others before their shards restart empty.',
      default: WAIT_MS,
    }),
    limit: durationFlag({ min: 1 })({
      summary: 'How long this command waits for the nodes to save.',
      default: WAIT_MS,
    }),
    force: Flags.boolean({ summary: 'Stop even if some shards cannot be saved.' }),
    yes: yesFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ClusterStop);
    await confirmOrRefuse('Stop all cache nodes, which makes the cache unavailable?', flags);
    const { 'node-wait': waitMs, 'keep-running': keepsRunning, force } = flags;
    const { nodes, event } = await this.ask(flags, 'cluster.stop', { waitMs, keepsRunning, force });
    const saving = nodes.filter(({ savesData }) => savesData).map(({ name }) => name);
    const results = await this.#results(flags, new Set(saving), event);
    const silent = saving.filter((name) => !results.some((result) => result.name === name));
    const problems = [
      ...results
        .filter(({ isSaved }) => !isSaved)
        .map(({ name, words: message }) => `${name}: ${message}`),
      ...(silent.length === 0
        ? []
        : [`no result from ${few(silent)} after ${formatDuration(flags.limit)}`]),
    ];
    if (problems.length > 0) {
      const saved = results.filter(({ isSaved }) => isSaved).length;
      const message = `the cluster is stopped, but only ${saved} of ${plural(saving.length, 'node')} confirmed a save. ${problems.join('; ')}`;
      const hint =
        "Check those nodes' logs. The shards of a node without saved data restart empty.";
      throw new CachectlError('ERR_CACHECTL_DATA_DIR', message, { hint });
    }
    const lines = results.map(({ name, words: message }) => `${name}: ${message}`);
    const view = [...lines, `Stopped ${plural(nodes.length, 'node')}.`].join('\n');
    const names = nodes.map(({ name }) => name);
    await this.print({ kind: 'ClusterStopped', data: { nodes: names, results }, view, names });
  }

  /** The results of the nodes that report within the limit. */
  async #results(
    flags: Readonly<Record<string, unknown>> & { readonly limit: number },
    awaited: Set<string>,
    stopEvent: number,
  ): Promise<SaveResult[]> {
    const results: SaveResult[] = [];
    const endUs = clock.monotonicUs() + flags.limit * 1000;
    let after = stopEvent;
    await withProgress(
      () => `waiting for ${few([...awaited])} to save`,
      async () => {
        while (awaited.size > 0 && clock.monotonicUs() < endUs) {
          await pause(POLL_MS);
          const wanted = { operation: 'warm-restart', after, limit: EVENTS_MAX };
          const { events, newest } = await this.ask(flags, 'event.list', wanted);
          after = newest;
          for (const { operation, subject, words: message } of events) {
            const name = subject.slice('node '.length);
            if (!operation.startsWith('warm-restart.save') || !awaited.delete(name)) continue;
            results.push({ name, isSaved: operation === 'warm-restart.save', words: message });
          }
        }
      },
    );
    return results.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  }
}

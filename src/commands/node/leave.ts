import { Args, Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { adminFlags } from '../../cli/admin/admin-command.ts';
import { DrainCommand } from '../../cli/admin/drain-command.ts';
import { durationFlag } from '../../cli/input/flags.ts';
import { firstToGo, podOf } from '../../cli/admin/stateful-set.ts';
import { nodesNamed, wholeName } from '../../cli/processes/whole-name.ts';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
/** Less than the one-hour termination grace period in deploy/kubernetes. */
const LIMIT_MS = 3_300_000;

export default class NodeLeave extends DrainCommand {
  static override summary = 'Drain a Kubernetes pod before it stops, if it is being scaled down.';
  static override description =
    'Use this as the preStop hook of a StatefulSet whose nodes are named after their pods. A ' +
    'pod that is restarting keeps its shards, and their replicas take over in the meantime. A ' +
    'pod that is removed by a scale-down is drained first, and its node is removed after it ' +
    'stops.';
  static override examples = ['<%= config.bin %> node leave cachectl-node-3'];
  static override args = {
    node: Args.string({
      description: 'Name of the node and its pod. Default: CACHECTL_NAME.',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    account: Flags.string({
      summary: "Directory of the pod's Kubernetes service account.",
      default: ACCOUNT,
    }),
    limit: durationFlag({ min: 1 })({
      summary:
        'Time limit, after which the pod stops with its remaining shards. Default: 55 minutes.',
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NodeLeave);
    const name = args.node ?? process.env['CACHECTL_NAME'] ?? '';
    const pod = podOf(name);
    if (pod === undefined) {
      const message = `'${name}' is not a StatefulSet pod name, such as cachectl-node-3`;
      throw new CachectlError('ERR_CACHECTL_USAGE', message);
    }
    const { set, ordinal } = pod;
    const from = await firstToGo(set, flags.account);
    if (ordinal < from) {
      this.say(`${name} is restarting and keeps its shards.`);
      return;
    }
    const { nodes } = await this.ask(flags, 'node.list', {});
    if (nodesNamed(name, nodes).some(({ isStopped }) => isStopped === true)) {
      this.say(`${name} was stopped with its cluster and keeps its shards.`);
      return;
    }
    const leaving = nodes.filter((node) => {
      const other = podOf(wholeName(node.name));
      return other?.set === set && other.ordinal >= from;
    });
    // Drain all leaving nodes at once, so that shards do not move from one to the next.
    for (const { id } of leaving)
      await this.ask(flags, 'node.drain', { node: id, isLeaving: true });
    const own = nodesNamed(name, leaving);
    await Promise.all(
      own.map(async (node) => this.untilEmpty(flags, node, flags.limit ?? LIMIT_MS)),
    );
    this.say(`${name} holds no shards and can stop.`);
  }
}

import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { AdminClient } from '../../cli/admin/admin-client.ts';
import { adminFlags, timeoutOf } from '../../cli/admin/admin-command.ts';
import { targetOf } from '../../cli/admin/cluster-target.ts';
import { DrainCommand } from '../../cli/admin/drain-command.ts';
import { durationFlag } from '../../cli/input/flags.ts';
import { word } from '../../cli/input/kinds.ts';
import { readSettings, setting } from '../../cli/input/settings.ts';
import { firstToGo, podOf } from '../../cli/admin/stateful-set.ts';
import { nodesNamed, wholeName } from '../../cli/processes/whole-name.ts';
import { optionalArgument } from '../../cli/input/arguments.ts';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
/** Less than the one-hour termination grace period in deploy/kubernetes. */
const LIMIT_MS = 3_300_000;

export default class NodeLeave extends DrainCommand {
  static override summary = 'Drain a Kubernetes pod before it stops, if it is being scaled down.';
  static override description =
    'Use this as the preStop hook of a StatefulSet whose nodes are named after their pods. A ' +
    'pod that is restarting keeps its shards, and their replicas take over in the meantime. A ' +
    'pod that is removed by a scale-down is drained first, and its node is removed after it ' +
    "stops. Without an admin token, it uses the node's CACHECTL_META_TOKEN.";
  static override examples = ['<%= config.bin %> node leave cachectl-node-3'];
  static override args = {
    node: optionalArgument('Name of the node and its pod. Default: CACHECTL_NAME.'),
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
    const limitMs = flags.limit ?? LIMIT_MS;
    const leavingOf = <Node extends Listed>(
      nodes: readonly Node[],
    ): readonly Node[] | undefined => {
      if (nodesNamed(name, nodes).some(({ isStopped }) => isStopped === true)) return undefined;
      return nodes.filter((node) => {
        const other = podOf(wholeName(node.name));
        return other?.set === set && other.ordinal >= from;
      });
    };
    const target = targetOf(flags);
    const token = target.token === undefined ? joinToken() : undefined;
    // All leaving nodes are drained at once, so that shards do not move from one to the next.
    let leaving: readonly Listed[] | undefined;
    if (token === undefined) {
      const nodes = leavingOf((await this.ask(flags, 'node.list', {})).nodes);
      for (const { id } of nodes ?? [])
        await this.ask(flags, 'node.drain', { node: id, isLeaving: true });
      await Promise.all(
        nodesNamed(name, nodes ?? []).map(async (node) => this.untilEmpty(flags, node, limitMs)),
      );
      leaving = nodes;
    } else {
      const { depart, untilDeparted } = await import('../../cli/admin/departure.ts');
      const client = new AdminClient({ ...target, token }, timeoutOf(flags));
      try {
        leaving = leavingOf((await depart(client, [])).nodes);
        if (leaving !== undefined) {
          await depart(
            client,
            leaving.map(({ id }) => id),
          );
          await untilDeparted(client, name, limitMs);
        }
      } finally {
        client.close();
      }
    }
    this.say(
      leaving === undefined
        ? `${name} was stopped with its cluster and keeps its shards.`
        : `${name} holds no shards and can stop.`,
    );
  }
}

interface Listed {
  readonly id: string;
  readonly name: string;
  readonly isStopped?: boolean | undefined;
}

/** The token of the node in this pod. */
function joinToken(): string | undefined {
  const settings = {
    'meta-token': { ...setting(word('a token', /^[!-~]{1,512}$/), undefined, ''), secret: true },
  };
  return readSettings(settings, { flags: {}, environment: process.env })['meta-token'];
}

import { Flags } from '@oclif/core';
import type { NodeView } from '../../meta/admin/index.ts';
import { adminFlags } from '../../cli/admin/admin-command.ts';
import { nodeReport, planReport } from '../../cli/admin/admin-views.ts';
import { DrainCommand } from '../../cli/admin/drain-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { waitFlag } from '../../cli/admin/wait-for-moves.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NodeDrain extends DrainCommand {
  static override summary = 'Move the shards of a node to other nodes without losing data.';
  static override description =
    'Shards stay available while they move, and the node keeps running. Once it holds no ' +
    'shards, stop it and run node remove. With --leave, it is removed automatically after it ' +
    'stops.';
  static override examples = [
    '<%= config.bin %> node drain n1',
    '<%= config.bin %> node drain n1 --wait',
    '<%= config.bin %> node drain n1 --dry-run',
  ];
  static override args = { node: textArgument('Name or id of the node.') };
  static override flags = {
    'dry-run': Flags.boolean({
      summary: 'Only show where the shards would move.',
      exclusive: ['wait', 'leave', 'if-revision'],
    }),
    'if-revision': revisionFlag,
    leave: Flags.boolean({ summary: 'Remove the node once it has stopped and holds no shards.' }),
    wait: waitFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NodeDrain);
    if (flags['dry-run']) {
      const plan = await this.ask(flags, 'node.plan-drain', { node: args.node });
      const report = planReport(plan);
      const message = `${args.node} holds no shards that can be moved.`;
      await this.print(plan.moves.length === 0 ? { ...report, view: message } : report);
      return;
    }
    const options = { ...(flags.leave ? { isLeaving: true } : {}), ...guardOf(flags) };
    const begun: NodeView[] = [];
    // Drain all processes before waiting, so that shards do not move from one to the next.
    for (const node of await this.nodesNamed(flags, args.node)) {
      begun.push((await this.ask(flags, 'node.drain', { node, ...options })).node);
    }
    const nodes = flags.wait
      ? await Promise.all(begun.map(async (node) => this.untilEmpty(flags, node)))
      : begun;
    const [node] = nodes;
    const report = nodeReport(nodes);
    await this.print(nodes.length > 1 ? report : { ...report, kind: 'Node', data: node });
  }
}

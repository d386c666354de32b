import { Flags } from '@oclif/core';
import type { OperationOutput } from '../../meta/admin/index.ts';
import { adminFlags } from '../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { DrainCommand } from '../../cli/admin/drain-command.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NodeRemove extends DrainCommand {
  static override summary = 'Remove a node that is stopped and holds no shards.';
  static override description =
    'Use --force for a node that is permanently gone and still holds shards. Its shards fail ' +
    'over to their replicas. A shard without a replica is lost: it is reported, and recreated ' +
    'empty on another node.';
  static override examples = [
    '<%= config.bin %> node remove n1 --yes',
    '<%= config.bin %> node remove n1 --force --yes',
  ];
  static override args = { node: textArgument('Name or id of the node.') };
  static override flags = {
    force: Flags.boolean({
      summary: 'Reassign its shards to other nodes, even if data is lost.',
      default: false,
    }),
    'if-revision': revisionFlag,
    yes: yesFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NodeRemove);
    const { force } = flags;
    const question = force
      ? `Remove node '${args.node}' and lose all data that is not replicated elsewhere?`
      : `Remove node '${args.node}'?`;
    await confirmOrRefuse(question, flags);
    const done: Array<OperationOutput<'node.remove'>> = [];
    for (const node of await this.nodesNamed(flags, args.node)) {
      done.push(await this.ask(flags, 'node.remove', { node, force, ...guardOf(flags) }));
    }
    const names = done.map(({ name }) => name);
    const view = `Removed node '${names.join("', '")}'.`;
    await this.print({ kind: 'Deleted', data: done.length === 1 ? done[0] : done, view, names });
  }
}

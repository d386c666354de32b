/** Commands that are a family of subcommands, such as `CLIENT`. */
import { writeArrayHeader, writeSimpleString } from '../../base/resp/index.ts';
import type { NodeCommand } from '../node-parts.ts';

/** Generates a container's `HELP` from its subcommands. */
function helpCommand(
  { name, group, categories }: Pick<NodeCommand, 'name' | 'group' | 'categories'>,
  subcommands: readonly NodeCommand[],
): NodeCommand {
  const title = name.toUpperCase();
  const lines = [
    `${title} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`,
    ...subcommands.flatMap((spec) => [
      `${spec.name.toUpperCase()} ${spec.syntax}`.trimEnd(),
      `    ${spec.summary}`,
    ]),
    'HELP',
    '    Print this help.',
  ];
  return {
    name: 'help',
    arity: 2,
    flags: ['loading', 'stale'],
    group,
    summary: 'Lists the subcommands.',
    since: '5.0.0',
    complexity: 'O(1)',
    syntax: '',
    ...(categories === undefined ? {} : { categories }),
    run: (call) => {
      writeArrayHeader(call.out, lines.length);
      for (const line of lines) writeSimpleString(call.out, line);
    },
  };
}

type WithDefault = 'flags' | 'complexity';

/** A subcommand's own fields; the rest come from its container's defaults. */
type SubcommandSpec = Omit<NodeCommand, WithDefault | 'group'> &
  Partial<Pick<NodeCommand, WithDefault>>;

/** Returns a function that fills in the defaults shared by a container's subcommands. */
export function subcommandsWith(
  common: Pick<NodeCommand, WithDefault | 'group'> & Partial<NodeCommand>,
): (spec: SubcommandSpec) => NodeCommand {
  return (spec) => ({ ...common, ...spec });
}

/** Builds a command that dispatches to its subcommands, and adds `HELP`. */
export function container(
  spec: Pick<NodeCommand, 'name' | 'group' | 'summary' | 'since'> & Partial<NodeCommand>,
  subcommands: readonly NodeCommand[],
): NodeCommand {
  return {
    arity: -2,
    flags: [],
    complexity: 'Depends on the subcommand.',
    syntax: '',
    ...spec,
    subcommands: [...subcommands, helpCommand(spec, subcommands)],
  };
}

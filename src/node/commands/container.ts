/** Commands that are a family of subcommands, such as `CLIENT`. */
import { writeArrayHeader, writeSimpleString } from '../../base/resp/index.ts';
import type { CommandFields, Proxied } from '../exec/command-spec.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';

type Fields = CommandFields<NodeParts>;
type Container = Pick<Fields, 'name' | 'group' | 'summary' | 'since'> & Partial<Fields>;

/** Generates a container's `HELP` from its subcommands. */
function helpCommand(
  { name, group, categories, proxy = 'local', needsAllKeys = false }: Container,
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
    proxy,
    needsAllKeys,
    ...(categories === undefined ? {} : { categories }),
    run: (call) => {
      writeArrayHeader(call.out, lines.length);
      for (const line of lines) writeSimpleString(call.out, line);
    },
  };
}

type WithDefault = 'flags' | 'complexity';
type Defaults = Pick<Fields, WithDefault | 'group'> & Partial<Fields>;

/** A subcommand's own fields; the rest come from its container's defaults. */
type Subcommand = Omit<Fields, WithDefault | 'group'> & Partial<Pick<Fields, WithDefault>>;

/**
 * Returns a function that fills in the defaults shared by a container's subcommands. Either the
 * defaults or each subcommand must say how a proxy handles it.
 */
export function subcommandsWith(common: Defaults & Proxied): (spec: Subcommand) => NodeCommand;
export function subcommandsWith(common: Defaults): (spec: Subcommand & Proxied) => NodeCommand;
export function subcommandsWith(common: Defaults): (spec: Subcommand & Proxied) => NodeCommand {
  return (spec) => ({ ...common, ...spec });
}

/** Builds a command that dispatches to its subcommands, and adds `HELP`. */
export function container(spec: Container, subcommands: readonly NodeCommand[]): NodeCommand {
  return {
    arity: -2,
    flags: [],
    complexity: 'Depends on the subcommand.',
    syntax: '',
    proxy: 'local',
    ...spec,
    subcommands: [...subcommands, helpCommand(spec, subcommands)],
  };
}

import { expect, test } from 'vitest';
import { EXAMPLES } from '../../../test/conformance/examples.ts';
import { checkCommandRule, parseRules } from '../../model/index.ts';
import { COMMANDS } from '../commands/index.ts';
import { CATEGORIES, commandNames } from '../index.ts';
import type { CommandSpec } from './command-spec.ts';

const SPECS: readonly CommandSpec[] = COMMANDS.flatMap((spec) => spec.subcommands ?? [spec]);
const namesOf = (isWrong: (spec: CommandSpec) => boolean) =>
  SPECS.filter(isWrong).map(({ name, summary }) => `${name}: ${summary}`);

test('ACL rules accept every command and category', () => {
  for (const name of [...commandNames(), ...CATEGORIES.map((category) => `@${category}`)]) {
    const parse = () => parseRules(`-${name}`, [], checkCommandRule);
    expect(parse, `add ${name} to src/model/rule-names.ts`).not.toThrow();
  }
});

test('the conformance matrix can build an example of every command', () => {
  const names = new Set(EXAMPLES.map(({ words }) => words[0]));
  const hasExample = ({ name, keys }: CommandSpec) => keys === undefined || names.has(name);
  expect(COMMANDS.filter((spec) => !hasExample(spec)).map(({ name }) => name)).toEqual([]);
});

test('a command that may block gets a dedicated connection at a proxy', () => {
  const mayBlock = ({ flags, keys }: CommandSpec) =>
    flags.includes('blocking') && keys !== undefined;
  expect(namesOf((spec) => mayBlock(spec) && spec.proxy !== 'blocking')).toEqual([]);
});

test('a proxy never answers a data command locally', () => {
  const hasData = ({ keys = [], flags }: CommandSpec) =>
    flags.includes('write') || keys.some(({ access }) => access !== 'not_key');
  // A cluster refuses SWAPDB.
  const isLocal = ({ proxy, name }: CommandSpec) => proxy === 'local' && name !== 'swapdb';
  expect(namesOf((spec) => hasData(spec) && isLocal(spec))).toEqual([]);
});

test('a command that is split by shard takes only keys and their values', () => {
  const isSplittable = ({ keys = [], tips = [] }: CommandSpec) =>
    keys.length === 1 &&
    keys[0].first === 1 &&
    keys[0].last === -1 &&
    tips.includes('request_policy:multi_shard');
  expect(namesOf((spec) => spec.proxy === 'shards' && !isSplittable(spec))).toEqual([]);
});

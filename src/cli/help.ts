import { CommandHelp, Help } from '@oclif/core';
import { EXIT_MEANINGS } from '../model/errors.ts';

/**
 * oclif's help with the examples first, since most readers want those. The summary is at the top,
 * and is not repeated in the description.
 */
class ExamplesFirst extends CommandHelp {
  protected override description(): string | undefined {
    const { description } = this.command;
    return description === undefined ? undefined : this.wrap(description);
  }

  /** oclif lists each flag once, and leaves a gap wherever another flag excludes it too. */
  protected override defaultUsage(): string {
    return super.defaultUsage().replaceAll(/ \| (?= \||[\])])/g, '');
  }

  protected override sections() {
    const sections = super.sections();
    const isExamples = (section: { header: string }) => section.header === 'EXAMPLES';
    return [...sections.filter(isExamples), ...sections.filter((one) => !isExamples(one))];
  }
}

const EXAMPLES = [
  ['cachectl dev', 'start a local cluster'],
  ['cachectl status', 'show its health'],
  ['cachectl tenant create shop --max-memory 64mb', 'create a tenant with a quota'],
  ['cachectl init', 'set up a secured cluster'],
  ['cachectl node start --memory 4gb', 'start a cache node'],
  ['cachectl kv set greeting hello', 'write a key'],
  ['cachectl import redis://old:6379 --check', 'see whether your Redis can move'],
  ['cachectl bench --against 127.0.0.1:6379', 'compare it with your Redis'],
  ['cachectl COMMAND --help', 'show examples and flags'],
];

export default class CachectlHelp extends Help {
  protected override CommandHelpClass = ExamplesFirst;

  override formatRoot(): string {
    const examples = EXAMPLES.map(([command, what]) => [`$ ${command}`, what]);
    const list = this.renderList(examples, { indentation: 2, stripAnsi: false });
    return `${this.section('EXAMPLES', list)}\n\n${super.formatRoot()}`;
  }

  override async showRootHelp(): Promise<void> {
    await super.showRootHelp();
    const codes = Object.entries(EXIT_MEANINGS).map(([code, meaning]) => `${code} ${meaning}`);
    this.log(this.section('EXIT CODES', this.wrap(codes.join(' · '))));
  }
}

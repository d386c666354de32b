import { Command, Errors, Flags } from '@oclif/core';
import { envelopeOfError, OUTPUT_FORMATS, render, serialize } from './output/output.ts';
import type { OutputFormat, Report } from './output/output.ts';
import { describeError, toCachectlError } from './failure.ts';
import { ReportStream } from './output/report-stream.ts';
import { writeOutput } from './output/standard-output.ts';

/** Flags of every command that reads something. */
export const outputFlags = {
  output: Flags.option({
    char: 'o',
    summary: 'Output format.',
    options: OUTPUT_FORMATS,
    default: 'table',
    helpGroup: 'GLOBAL',
  })(),
  json: Flags.boolean({
    summary: 'Short for -o json.',
    helpGroup: 'GLOBAL',
    exclusive: ['output'],
  }),
};

/**
 * The base of all commands, with uniform output, warnings and errors.
 *
 * A failure ends the process with the exit code of its error. The message goes to stderr; with
 * `json` and `yaml`, an error envelope also goes to stdout.
 */
export abstract class BaseCommand extends Command {
  #warnings: string[] = [];
  #stream: ReportStream | undefined;

  /** Prints a report in the requested format. */
  protected async print(report: Report): Promise<void> {
    const text = await render(report, this.#format(), this.#warnings, terminalColumns());
    await writeOutput(text);
  }

  /** Prints a report with a new secret, which cannot be read again. */
  protected async printSecret(report: Report, note: string): Promise<void> {
    await this.print(report);
    if (this.#format() === 'name') this.warn('-o name omits the new secret, which is not stored');
    else this.say(note);
  }

  /** Prints the next report of a stream. */
  protected async printNext(report: Report): Promise<void> {
    this.#stream ??= new ReportStream(this.#format());
    await writeOutput(await this.#stream.next(report, terminalColumns()));
  }

  /** Writes a message to stderr. Never use it for data. */
  protected say(message: string): void {
    process.stderr.write(`${message}\n`);
  }

  override warn(input: string | Error): string | Error {
    const message = typeof input === 'string' ? input : input.message;
    this.#warnings.push(message);
    this.say(`Warning: ${message}`);
    return input;
  }

  protected override async catch(thrown: Error): Promise<void> {
    if (thrown instanceof Errors.ExitError) throw thrown;
    const command = `${this.config.bin} ${(this.id ?? '').replaceAll(':', ' ')}`;
    const error = toCachectlError(thrown, command);
    const format = this.#format();
    if (format === 'json' || format === 'yaml') {
      // If stdout itself has failed, the message on stderr still gets through.
      const envelope = await serialize(envelopeOfError(error, this.#warnings), format);
      await writeOutput(envelope).catch(() => undefined);
    }
    process.stderr.write(await describeError(error));
    this.exit(error.exitCode);
  }

  /** Reads the raw arguments, because a failure may occur before they are parsed. */
  #format(): OutputFormat {
    const end = this.argv.indexOf('--');
    const words = end < 0 ? this.argv : this.argv.slice(0, end);
    if (words.includes('--json')) return 'json';
    for (const [at, word] of words.entries()) {
      const joined = /^(?:-o=?|--output=)(?<format>.+)$/.exec(word)?.groups?.['format'];
      const value = word === '-o' || word === '--output' ? words[at + 1] : joined;
      const format = OUTPUT_FORMATS.find((known) => known === value);
      if (format !== undefined) return format;
    }
    return 'table';
  }
}

function terminalColumns(): number | undefined {
  return process.stdout.isTTY ? process.stdout.columns : undefined;
}

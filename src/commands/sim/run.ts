import { writeFileSync } from 'node:fs';
import { Args, Flags } from '@oclif/core';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { countFlag, durationFlag } from '../../cli/input/flags.ts';
import { CachectlError } from '../../model/errors.ts';

/** The seed limit of a campaign that is limited by time. */
const SEEDS_UNBOUNDED = Number.MAX_SAFE_INTEGER / 2;
/** The shell's exit code for SIGINT. */
const EXIT_INTERRUPTED = 130;
const NOT_WITH_PROGRAM = ['for', 'report', 'require-points', 'failures'];

export default class SimRun extends BaseCommand {
  static override summary = 'Simulate a world, or a scenario from a file.';
  static override description =
    'The same seed gives the same run, on any machine. Without --seeds or --for, one seed is run. A ' +
    'failure is saved to a file for sim replay and sim shrink. The command then exits with 1. ' +
    'Ctrl-C prints the results of the finished seeds, and exits with 130. With --entry, instances of ' +
    'your own Node.js program run in the scenario, and the first failure is printed with its story.';
  static override examples = [
    '<%= config.bin %> sim run raft --seed 42',
    '<%= config.bin %> sim run raft --seeds 5000 --jobs 2',
    '<%= config.bin %> sim run raft --for 60s --junit sim.xml',
    '<%= config.bin %> sim run scenarios/service/zone-lost.yaml --report report.html',
    '<%= config.bin %> sim run scenarios/service/hot-key-expires.yaml --without each',
    '<%= config.bin %> sim run scenarios/leader-cut-off.yaml --seeds 100',
    '<%= config.bin %> sim run shop.yaml --entry server.js --setup checks.js --random-faults --seeds 50',
  ];
  static override strict = false;
  static override args = {
    target: Args.string({
      description: 'Worlds (see sim list) or scenario files.',
      required: true,
    }),
  };
  static override flags = {
    seed: countFlag({ min: 0 })({ summary: 'First seed.', default: 1 }),
    seeds: countFlag({ min: 1 })({ summary: 'Number of seeds.' }),
    for: durationFlag({ min: 1 })({ summary: 'Time to run for.' }),
    jobs: countFlag({ min: 1, max: 256 })({
      summary: 'Number of threads or processes.',
      default: 1,
    }),
    failures: Flags.string({ summary: 'Directory for failure files.', default: '.' }),
    junit: Flags.string({ summary: 'JUnit file to write the results to.' }),
    report: Flags.string({ summary: 'HTML report to write for service scenarios.' }),
    'require-points': Flags.boolean({
      summary: 'Fail unless every coverage point of the world was reached.',
    }),
    without: Flags.string({
      multiple: true,
      summary: 'Protection to disable, by its name in the file, or `each` to compare them all.',
    }),
    entry: Flags.string({
      summary: 'Node.js program to run in the scenario.',
      exclusive: NOT_WITH_PROGRAM,
    }),
    setup: Flags.string({
      summary: 'Module that exports options of `simulate`, such as `drive` and `atEnd`.',
      exclusive: NOT_WITH_PROGRAM,
    }),
    env: Flags.string({
      multiple: true,
      multipleNonGreedy: true,
      summary: 'Variable for the program, as NAME=VALUE.',
    }),
    'random-faults': Flags.boolean({
      summary: "Add faults that are drawn from the seed to a program's run.",
    }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(SimRun);
    const { entry, setup, env = [], without = [], 'random-faults': hasRandomFaults } = flags;
    if (entry !== undefined || setup !== undefined) {
      if (without.length > 1)
        throw new CachectlError('ERR_CACHECTL_USAGE', 'a program takes one --without');
      const { simulateProgram } = await import('../../cli/sim/program.ts');
      const { report, junit, hasFailed } = await simulateProgram({
        ...{
          targets: argv.map(String),
          entry,
          setup,
          env,
          hasRandomFaults,
          without: without.at(0),
        },
        seed: this.#isGiven('seed') ? flags.seed : undefined,
        seeds: flags.seeds,
        jobs: this.#isGiven('jobs') ? flags.jobs : undefined,
        say: (text) => this.say(text),
        warn: (message) => this.warn(message),
      });
      if (flags.junit !== undefined) writeFileSync(flags.junit, junit);
      await this.print(report);
      if (hasFailed) this.exit(1);
      return;
    }
    if (env.length > 0 || hasRandomFaults) {
      throw new CachectlError('ERR_CACHECTL_USAGE', '--env and --random-faults need --entry');
    }
    const { simulateTargets } = await import('../../cli/sim/simulation.ts');
    const controller = new AbortController();
    const interrupt = (): void => controller.abort();
    process.once('SIGINT', interrupt);
    const outcome = await simulateTargets({
      targets: argv.map(String),
      seed: flags.seed,
      seeds: flags.seeds ?? (flags.for === undefined ? 1 : SEEDS_UNBOUNDED),
      milliseconds: flags.for ?? Infinity,
      jobs: flags.jobs,
      failuresDirectory: flags.failures,
      version: this.config.version,
      requiresPoints: flags['require-points'],
      without,
      wantsPage: flags.report !== undefined,
      isSeedGiven: this.#isGiven('seed'),
      signal: controller.signal,
      say: (text) => this.say(text),
      warn: (message) => this.warn(message),
    });
    // From here on, the signal ends the process.
    process.off('SIGINT', interrupt);
    const { aborted } = controller.signal;
    if (flags.junit !== undefined) writeFileSync(flags.junit, outcome.junit);
    // The page may need another run.
    if (flags.report !== undefined && !aborted) writeFileSync(flags.report, await outcome.page());
    await this.print(outcome.report);
    if (aborted) this.exit(EXIT_INTERRUPTED);
    if (outcome.hasFailed) this.exit(1);
  }

  #isGiven(flag: string): boolean {
    return this.argv.some((word) => word === `--${flag}` || word.startsWith(`--${flag}=`));
  }
}

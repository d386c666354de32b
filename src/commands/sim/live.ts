import { Flags } from '@oclif/core';
import { BaseCommand } from '../../cli/base-command.ts';
import { durationFlag } from '../../cli/input/flags.ts';
import { CachectlError } from '../../model/errors.ts';
import { textArgument } from '../../cli/input/arguments.ts';

const TIMEOUT_MS_MAX = 7 * 86_400_000;

export default class SimLive extends BaseCommand {
  static override summary =
    "Run a command against a real local cluster, under a scenario's faults.";
  static override description =
    'Starts the cluster of a scenario on loopback, and plays its timeline in real time while the ' +
    'command after -- runs. The command finds the cluster in CACHECTL_SEEDS, CACHECTL_PROXIES, ' +
    'CACHECTL_META and REDIS_URL, and the logins in CACHECTL_TENANT_<NAME>_SECRET and _URL. Exits ' +
    "with the command's exit code, with 124 after --timeout, and with 127 if the command is not " +
    'found. It needs no root. Such a run is not deterministic.';
  static override usage =
    'sim live SCENARIO [--timeout <duration>] [--wait-ready] [--traffic] [--strict] [--without <value>] -- COMMAND...';
  static override examples = [
    '<%= config.bin %> sim live scenarios/service/primary-dies.yaml -- python3 check.py',
    '<%= config.bin %> sim live failover.yaml --wait-ready --timeout 10m -- go test ./...',
  ];
  static override args = { scenario: textArgument('Scenario file.') };
  static override flags = {
    timeout: durationFlag({ min: 1, max: TIMEOUT_MS_MAX })({
      summary: "Time limit for the command. Default: the scenario's duration plus 1m.",
    }),
    'wait-ready': Flags.boolean({
      summary: 'Start the timeline when the command creates the file in CACHECTL_READY_FILE.',
    }),
    traffic: Flags.boolean({ summary: "Also generate the scenario's own traffic and queues." }),
    strict: Flags.boolean({
      summary:
        'Exit with 1 unless all steps were played in full, and a command on data succeeded after the first.',
    }),
    without: Flags.string({ summary: 'Protection to disable, by its name in the file.' }),
  };

  async run(): Promise<void> {
    // The parser never sees the command, so its arguments stay as they are.
    const end = this.argv.indexOf('--');
    const command = end < 0 ? [] : this.argv.slice(end + 1);
    if (command.length === 0) {
      const hint = 'Put it after --, as in: cachectl sim live scenario.yaml -- python3 check.py';
      throw new CachectlError('ERR_CACHECTL_USAGE', 'the command to run is missing', { hint });
    }
    const { args, flags } = await this.parse(SimLive, this.argv.slice(0, end));
    if (process.platform === 'win32') {
      throw new CachectlError('ERR_CACHECTL_USAGE', 'sim live needs POSIX signals; use WSL');
    }
    const { runLive } = await import('../../cli/live/run.ts');
    this.exit(
      await runLive({
        file: args.scenario,
        without: flags.without,
        command,
        timeoutMs: flags.timeout,
        hasTraffic: flags.traffic,
        isStrict: flags.strict,
        waitsForReady: flags['wait-ready'],
        say: (message) => this.say(message),
        warn: (message) => this.warn(message),
      }),
    );
  }
}

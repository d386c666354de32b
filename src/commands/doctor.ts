import { CachectlError, EXIT } from '../model/errors.ts';
import { timeoutOf } from '../cli/admin/admin-command.ts';
import { targetOf } from '../cli/admin/cluster-target.ts';
import { clientSettings, readClientSettings } from '../cli/data/data-client.ts';
import { diagnose, type Check, type Facts } from '../cli/diagnostics/diagnosis.ts';
import { HealthCommand, healthFlags } from '../cli/diagnostics/health-command.ts';
import { probeNode, type Caller } from '../cli/diagnostics/node-probe.ts';
import { stoppedProxies } from '../cli/diagnostics/stopped-proxies.ts';
import { paint } from '../cli/output/paint.ts';
import { flagsOf } from '../cli/input/settings.ts';
import { versionsOf } from '../cli/admin/versions.ts';

const COLOURS = { ok: 'green', warning: 'yellow', failure: 'red' } as const;
const RECENT_MS = 3_600_000;
const { tenant, secret } = clientSettings;

export default class Doctor extends HealthCommand {
  static override summary = 'Check the cluster for problems and suggest fixes.';
  static override description =
    "Exits with 5 if a check fails, and like `status` if no meta leader answers. A check that cannot be made is a warning. Reads each node's clock through its client port.";
  static override examples = [
    '<%= config.bin %> doctor',
    '<%= config.bin %> doctor --context prod',
    '<%= config.bin %> doctor --json',
  ];
  static override flags = { ...flagsOf({ tenant, secret }), ...healthFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(Doctor);
    const { tenant: name, secret: own } = readClientSettings(flags);
    const { tlsCa, identity } = targetOf(flags);
    const caller = {
      tenant: name,
      secret: own,
      timeoutMs: timeoutOf(flags),
      tlsCa,
      identity,
    };
    const checks = diagnose(await this.#gatherFacts(flags, caller));
    await this.print({
      kind: 'Diagnosis',
      data: checks,
      view: {
        columns: [{ title: 'check' }, { title: 'result' }, { title: 'finding' }],
        rows: await Promise.all(checks.map(rowOf)),
      },
      names: checks.filter(({ result }) => result !== 'ok').map(({ check }) => check),
    });
    if (checks.some(({ result }) => result === 'failure')) this.exit(EXIT.unhealthy);
  }

  async #gatherFacts(flags: Readonly<Record<string, unknown>>, caller: Caller): Promise<Facts> {
    const status = await this.askStatus(flags);
    const probing = Promise.all(
      status.nodes
        .filter(({ isAlive }) => isAlive)
        .map(async (node) => {
          const found = await probeNode(node, caller).catch((error: unknown) => {
            return error instanceof Error ? error : new Error(String(error));
          });
          return [node.name, found] as const;
        }),
    );
    const { shards } = await this.ask(flags, 'shard.list', {});
    const { settings } = await this.ask(flags, 'cluster.settings', {});
    const { tenants } = await this.ask(flags, 'tenant.list', { limit: 10_000 });
    const usage = await this.#usage(flags);
    const plan = await this.ask(flags, 'rebalance.plan', {});
    const probes = new Map(await probing);
    const peers = await this.withVersions(flags, status.peers);
    const members = [...status.nodes, ...(status.proxies ?? [])];
    const running = [...peers, ...members.filter(({ isAlive }) => isAlive)];
    const versions = versionsOf(running, this.config.version);
    const { replicas } = settings;
    const nowMs = Date.now();
    const stopped = await stoppedProxies(
      async (name, input) => this.ask(flags, name, input),
      status,
      nowMs,
    );
    const { events: interruptions } = await this.ask(flags, 'event.list', {
      operation: 'transaction.interrupted',
      sinceMs: nowMs - RECENT_MS,
    });
    return {
      nowMs,
      status,
      shards,
      replicas,
      tenants,
      usage,
      plan,
      versions,
      probes,
      stoppedProxies: stopped,
      interruptions,
    };
  }

  /** Undefined if the meta peers are too old to report it. */
  async #usage(flags: Readonly<Record<string, unknown>>): Promise<Facts['usage']> {
    try {
      return (await this.ask(flags, 'cluster.usage', {})).tenants;
    } catch (error) {
      if (error instanceof CachectlError && error.code === 'ERR_CACHECTL_OLDER') return undefined;
      throw error;
    }
  }
}

async function rowOf({ check, result, finding, remedy }: Check): Promise<string[]> {
  const text = remedy === null ? finding : `${finding}. ${remedy}`;
  return [check, await paint(COLOURS[result], result), text];
}

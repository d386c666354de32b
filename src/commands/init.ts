import { join, resolve } from 'node:path';
import { Args, Flags } from '@oclif/core';
import { CachectlError } from '../model/errors.ts';
import { parseAddress } from '../model/quantities.ts';
import { invariant } from '../base/runtime/index.ts';
import { timeoutFlags, timeoutOf } from '../cli/admin/admin-command.ts';
import { contextName, type ClusterTarget } from '../cli/admin/cluster-target.ts';
import { readContexts, writeContexts, type Context } from '../cli/admin/contexts.ts';
import { DrainCommand } from '../cli/admin/drain-command.ts';
import { outputFlags } from '../cli/base-command.ts';
import { confirmOrRefuse, yesFlag } from '../cli/input/confirm.ts';
import { ClusterDirectory } from '../cli/setup/cluster-directory.ts';
import {
  machineFlags,
  parsed,
  readMachineOrder,
  type MachineFlags,
} from '../cli/setup/init-input.ts';
import {
  machineReport,
  nextSteps,
  oneShardWarnings,
  removalSteps,
  RENEWED,
  startSteps,
  weaknessesOf,
} from '../cli/setup/init-report.ts';
import {
  asOneShard,
  machineAt,
  newRolesOf,
  oneHost,
  replacementOf,
  withMachines,
  withoutMachine,
  withRoles,
  type Machine,
} from '../cli/setup/inventory.ts';
import { MachineChanges } from '../cli/setup/machine-changes.ts';
import { metaAddresses } from '../cli/setup/machine-files.ts';
import { TOKEN_NAMES, type TokenName } from '../cli/setup/tokens.ts';
import { writtenReport } from '../cli/tls/certificate-flags.ts';

type WriteFlags = MachineFlags & { readonly add: boolean; readonly 'one-shard': boolean };
type ChangeFlags = Readonly<Record<string, unknown>> & { readonly yes: boolean };

const OF_NEW_MACHINES = [...Object.keys(machineFlags), 'add', 'one-shard'];

export default class Init extends DrainCommand {
  static override summary = 'Generate the files for a secured cluster, and manage its machines.';
  static override description =
    'Writes a folder for each machine with config files, certificates, tokens and systemd ' +
    'units, a first manifest, and a context for you. TLS, secrets, metrics and the console are ' +
    'enabled. On a terminal, it prompts for missing hosts and memory. Only --remove, ' +
    '--lock-out, --rotate, and --replace without --with, connect to the cluster.';
  static override examples = [
    '<%= config.bin %> init prod --hosts 10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4 --memory 4gb',
    '<%= config.bin %> init prod --add --hosts 10.0.0.5 --proxy-hosts 10.0.0.1,10.0.0.2',
    '<%= config.bin %> init prod --replace 10.0.0.3 --with 10.0.0.6',
    '<%= config.bin %> init prod --remove 10.0.0.3',
    '<%= config.bin %> init prod --renew',
    '<%= config.bin %> init prod --rotate admin',
  ];
  static override args = {
    name: Args.string({ description: 'Name of the context.', default: 'prod', ignoreStdin: true }),
  };
  static override flags = {
    ...machineFlags,
    dir: Flags.string({ summary: 'Directory for the files. Default: ./NAME.' }),
    add: Flags.boolean({ summary: 'Add machines, or roles to existing machines.' }),
    replace: Flags.string({
      summary: 'Machine to replace. Without --with, it was rebuilt from its folder, and rejoins.',
      helpValue: oneHost.label,
      exclusive: [...OF_NEW_MACHINES, 'remove', 'renew'],
    }),
    with: Flags.string({
      summary: 'Machine that gets its roles and settings. Start that, then --remove the old one.',
      helpValue: oneHost.label,
      dependsOn: ['replace'],
    }),
    remove: Flags.string({
      summary:
        'Drain this machine, remove it and revoke its certificate, unless that would lose the quorum or a copy of a shard.',
      helpValue: oneHost.label,
      exclusive: [...OF_NEW_MACHINES, 'renew'],
    }),
    'lock-out': Flags.boolean({
      summary:
        'Revoke the certificates of all removed machines, also if their addresses are in use again.',
      exclusive: [...OF_NEW_MACHINES, 'remove', 'renew', 'replace', 'rotate'],
    }),
    renew: Flags.boolean({
      summary: 'Renew the certificates of all machines.',
      exclusive: OF_NEW_MACHINES,
    }),
    rotate: Flags.option({
      summary: 'Take the next step in replacing this token without downtime.',
      options: TOKEN_NAMES,
      exclusive: [...OF_NEW_MACHINES, 'remove', 'renew', 'replace'],
    })(),
    'one-shard': Flags.boolean({
      summary:
        'Make the proxies behave like a single Redis: their clients are the one-shard tenant ' +
        'app. Without --proxy-hosts, each host runs a proxy.',
      exclusive: ['add'],
    }),
    yes: yesFlag,
    ...timeoutFlags,
    ...outputFlags,
  };

  #target: ClusterTarget | undefined;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Init);
    const name = parsed('NAME', args.name, contextName);
    const directory = new ClusterDirectory(flags.dir ?? name, join(this.config.root, '../deploy'));
    if (flags.renew) {
      const written = await directory.renew(directory.inventory().machines);
      await this.print(writtenReport('CertificateRenewed', written));
      this.say(RENEWED);
    } else if (flags.rotate !== undefined) {
      await this.#rotate(directory, flags.rotate, flags);
    } else if (flags['lock-out']) {
      await this.#lockOutAll(directory, flags);
    } else if (flags.remove !== undefined) {
      await this.#remove(directory, parsed('--remove', flags.remove, oneHost), flags);
    } else if (flags.replace !== undefined) {
      const host = parsed('--replace', flags.replace, oneHost);
      const other = parsed('--with', flags.with ?? host, oneHost);
      const command = `cachectl init ${name}${flags.dir === undefined ? '' : ` --dir ${flags.dir}`}`;
      if (other === host) await this.#rejoin(directory, host, flags);
      else await this.#replace(directory, host, other, command);
    } else {
      await this.#write(directory, name, flags);
    }
  }

  /** Writes a new cluster, or new machines and roles. */
  async #write(directory: ClusterDirectory, name: string, flags: WriteFlags): Promise<void> {
    if (!flags.add) {
      directory.refuseIfUsed();
      refuseKnownContext(name);
    }
    const before = flags.add ? directory.inventory() : { machines: [], removed: [] };
    const { machines: existing } = before;
    const { shards, ...order } = await readMachineOrder(flags, existing);
    const machines = withRoles(flags['one-shard'] ? asOneShard(order) : order, before);
    if (flags.add) await directory.add(machines);
    else {
      const { admin } = await directory.create(machines, shards);
      const meta = metaAddresses(machines).join(',');
      const context = { meta, token: admin.current, tlsCa: resolve(directory.caFile) };
      const { current = name, contexts } = readContexts();
      writeContexts({ current, contexts: { ...contexts, [name]: context } });
    }
    for (const weakness of weaknessesOf(withMachines(before, machines).machines, shards)) {
      this.warn(weakness);
    }
    if (flags['one-shard'] && !flags.add) {
      for (const warning of oneShardWarnings(order)) this.warn(warning);
    }
    await this.print(machineReport(machines, directory));
    const context = readContexts().current === name ? '' : ` --context ${name}`;
    const added = machines.map((machine) => newRolesOf(machine, existing));
    this.say(`\n${nextSteps(added, directory, { existing, context }).join('\n')}`);
  }

  async #replace(
    directory: ClusterDirectory,
    host: string,
    other: string,
    command: string,
  ): Promise<void> {
    const before = directory.inventory();
    const old = machineAt(host, before);
    const machine = replacementOf(old, other, before);
    await directory.add([machine]);
    const { machines: after } = withoutMachine(directory.inventory(), old);
    for (const weakness of weaknessesOf(after)) this.warn(weakness);
    await this.print(machineReport([machine], directory));
    const steps = startSteps([newRolesOf(machine, before.machines)], before.machines);
    this.say(['', ...steps, `2. Then run here: ${command} --remove ${host}`].join('\n'));
  }

  async #rejoin(directory: ClusterDirectory, host: string, flags: ChangeFlags): Promise<void> {
    const machine = machineAt(host, directory.inventory());
    await this.#changes(directory, flags).rejoin(machine);
    await this.print(machineReport([machine], directory));
  }

  async #remove(directory: ClusterDirectory, host: string, flags: ChangeFlags): Promise<void> {
    const before = directory.inventory();
    const changes = this.#changes(directory, flags);
    const gone = before.removed.findLast((one) => one.host === host);
    if (gone !== undefined && before.machines.every((one) => one.host !== host)) {
      const notes = await this.#lockOut(directory, changes, gone);
      await this.print(machineReport(before.machines, directory));
      this.say(['', `${host} was removed earlier.`, ...notes].join('\n'));
      return;
    }
    const machine = machineAt(host, before);
    if (gone !== undefined) {
      this.warn(`this removes the new machine at ${host}. For the earlier one, use --lock-out`);
    }
    const peers = await changes.remove(machine);
    const notes = await this.#lockOut(directory, changes, machine);
    const { archive, updated } = directory.remove(machine, peers);
    const { current, contexts } = readContexts();
    const meta = peers.map(({ address }) => address).join(',');
    const own = contextsOf(directory).map(
      ([name, one]) => [name, { ...one, meta, peers: meta }] as const,
    );
    if (own.length > 0)
      writeContexts({ current, contexts: { ...contexts, ...Object.fromEntries(own) } });
    await this.print(machineReport(directory.inventory().machines, directory));
    this.say(
      ['', `Removed ${host}.`, ...notes, ...removalSteps(machine, archive, updated)].join('\n'),
    );
  }

  async #lockOutAll(directory: ClusterDirectory, flags: ChangeFlags): Promise<void> {
    const { machines, removed } = directory.inventory();
    const changes = this.#changes(directory, flags);
    const lines = removed.length === 0 ? ['No machine was removed.'] : [];
    for (const machine of removed) {
      const notes = await this.#lockOut(directory, changes, machine);
      lines.push([`${machine.host} was removed earlier.`, ...notes].join(' '));
    }
    await this.print(machineReport(machines, directory));
    this.say(['', ...lines].join('\n'));
  }

  /** Warns of whatever the machine's files can still do, and returns what they cannot. */
  async #lockOut(
    directory: ClusterDirectory,
    changes: MachineChanges,
    machine: Machine,
  ): Promise<string[]> {
    const obstacle = await changes.revoke(machine);
    if (obstacle !== undefined)
      this.warn(`${machine.host} is not locked out, and can join again: ${obstacle}`);
    const { admin, peer } = directory.tokens.all();
    if (admin.current === (peer ?? admin).current) {
      const tokens = machine.meta === undefined ? 'join token works' : 'admin and join tokens work';
      this.warn(
        `its ${tokens} without a certificate until you run this with --rotate admin, to its last step`,
      );
    }
    return obstacle === undefined
      ? [
          'Its certificate is revoked. Its metrics token works until you run this with --rotate metrics.',
        ]
      : [];
  }

  async #rotate(directory: ClusterDirectory, name: TokenName, flags: ChangeFlags): Promise<void> {
    const { rotate } = await import('../cli/setup/rotation.ts');
    const old = directory.adminToken;
    const { updated, steps } = await rotate(directory, name, {
      timeoutMs: timeoutOf(flags),
      confirm: async (question) => confirmOrRefuse(question, flags),
      isUpgraded: async () => this.#changes(directory, flags).canRevoke(),
    });
    const token = directory.adminToken;
    const { current, contexts } = readContexts();
    const own = contextsOf(directory).filter(([, one]) => one.token === old && old !== token);
    const changed = Object.fromEntries(own.map(([context, one]) => [context, { ...one, token }]));
    if (own.length > 0) writeContexts({ current, contexts: { ...contexts, ...changed } });
    await this.print(machineReport(updated, directory));
    this.say(['', ...steps].join('\n'));
  }

  /** Connects to the cluster of the directory, whichever context is the current one. */
  #changes(directory: ClusterDirectory, flags: ChangeFlags): MachineChanges {
    const [[, context] = []] = contextsOf(directory);
    const known = [
      ...metaAddresses(directory.inventory().machines),
      ...(context?.peers?.split(',') ?? []),
    ];
    const target = {
      addresses: [...new Set(known)].flatMap((text) => parseAddress(text) ?? []),
      token: directory.adminToken,
      tlsCa: directory.caFile,
    };
    this.#target = target;
    return new MachineChanges(directory, {
      target,
      timeoutMs: timeoutOf(flags),
      ask: async (name, input) => this.ask(flags, name, input),
      untilEmpty: async (node) => this.untilEmpty(flags, node),
      confirm: flags.yes ? undefined : async (question) => confirmOrRefuse(question, flags),
      say: (text) => this.say(text),
      warn: (text) => void this.warn(text),
    });
  }

  protected override targetOf(): ClusterTarget {
    invariant(this.#target !== undefined, 'init calls a cluster that it has not selected');
    return this.#target;
  }
}

/** The contexts of the directory's cluster, by name. */
function contextsOf({ caFile }: ClusterDirectory): Array<[string, Context]> {
  return Object.entries(readContexts().contexts).filter(
    ([, { tlsCa }]) => tlsCa === resolve(caFile),
  );
}

function refuseKnownContext(name: string): void {
  if (!Object.hasOwn(readContexts().contexts, name)) return;
  const hint = `Choose another name, or: cachectl context remove ${name}`;
  throw new CachectlError('ERR_CACHECTL_EXISTS', `context '${name}' already exists`, { hint });
}

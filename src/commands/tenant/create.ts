import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { canPrompt, promptContext } from '../../cli/input/confirm.ts';
import { askForSettings, settingsOf, tenantFlags } from '../../cli/tenants/tenant-flags.ts';
import { optionalArgument } from '../../cli/input/arguments.ts';

export default class TenantCreate extends AdminCommand {
  static override summary = 'Create a tenant, with its default namespace and a secret.';
  static override description =
    'The secret is shown once. On a terminal and without flags, the command prompts for the settings.';
  static override examples = [
    '<%= config.bin %> tenant create shop --max-memory 64mb --max-qps 5000 --policy lfu',
    '<%= config.bin %> tenant create jobs --one-shard --policy noeviction',
    '<%= config.bin %> tenant create shop --json | jq -r .data.secret',
  ];
  static override args = { name: optionalArgument('Name of the tenant.') };
  static override flags = {
    ...tenantFlags,
    'one-shard': Flags.boolean({
      summary:
        'Behave like a single Redis: keep all keys in one shard, so that commands, transactions ' +
        'and scripts can combine any of them. Cannot be changed later.',
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantCreate);
    const name = args.name ?? (await askForName());
    const layout = flags['one-shard'] ? { oneShard: true } : {};
    const isAsked = canPrompt() && Object.keys({ ...settingsOf(flags), ...layout }).length === 0;
    const settings = settingsOf(isAsked ? await askForSettings(flags) : flags);
    const done = await this.ask(flags, 'tenant.create', { name, ...settings, ...layout });
    if (flags['one-shard'] && settings.policy === undefined) {
      this.warn(
        'unlike Redis, this tenant evicts keys when memory is full. For queues, locks or sessions, ' +
          `run: cachectl tenant update ${name} --policy noeviction`,
      );
    }
    const view = `name    ${name}\nsecret  ${done.secret}`;
    await this.printSecret(
      { kind: 'TenantCreated', data: done, view, names: [name] },
      `\nThe secret is shown once. Clients log in with: AUTH ${name} SECRET`,
    );
  }
}

async function askForName(): Promise<string> {
  if (!canPrompt()) {
    const hint = 'See: cachectl tenant create --help';
    throw new CachectlError('ERR_CACHECTL_USAGE', 'NAME is missing', { hint });
  }
  const { input } = await import('@inquirer/prompts');
  const validate = (text: string) =>
    /^[a-z0-9][a-z0-9_-]{0,62}$/.test(text) ||
    'up to 63 characters from a-z, 0-9, - and _, starting with a letter or digit';
  return input({ message: 'Name of the tenant:', validate }, promptContext());
}

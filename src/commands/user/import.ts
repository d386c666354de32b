import { Flags } from '@oclif/core';
import { plural } from '../../model/few.ts';
import { CachectlError } from '../../model/errors.ts';
import { readAclFile, type ListedUser } from '../../cli/tenants/acl-file.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { readInput } from '../../cli/input/input.ts';
import { unknownNames, userReport } from '../../cli/tenants/user-report.ts';
import { textArgument } from '../../cli/input/arguments.ts';

/** Redis's user for clients that give no name. Here the tenant itself has that role. */
const NAMELESS = 'default';

export default class UserImport extends AdminCommand {
  static override summary = 'Import the ACL users of a Redis server, with their passwords.';
  static override description =
    "FILE is the server's aclfile or the output of ACL LIST. Existing users get the rules and " +
    'passwords from the file. If any line is invalid, nothing is changed. Imported users log ' +
    'in as TENANT:USER, or as TENANT/NAMESPACE:USER for another namespace.';
  static override examples = [
    '<%= config.bin %> user import shop users.acl',
    'redis-cli ACL LIST | <%= config.bin %> user import shop -',
  ];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    file: textArgument('ACL file, or - for standard input.'),
  };
  static override flags = {
    'dry-run': Flags.boolean({ summary: 'Only validate the file.' }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserImport);
    const { tenant, file } = args;
    const { users: all, problems } = readAclFile(await readInput(file));
    if (problems.length > 0 || all.length === 0) {
      const message = problems.length > 0 ? problems.join('\n') : `${file} has no users`;
      throw new CachectlError('ERR_CACHECTL_USAGE', message, {
        hint: 'Nothing was changed. Fix or remove these lines.',
      });
    }
    const users = all.filter(({ name }) => name !== NAMELESS);
    for (const user of all) await this.#remark(tenant, user);
    const { users: known } = await this.ask(flags, 'user.list', { tenant });
    const taken = [];
    for (const { name, rules } of flags['dry-run'] ? [] : users) {
      const isKnown = known.some((user) => user.name === name);
      const input = { tenant, name, rules };
      const { user } = isKnown
        ? await this.ask(flags, 'user.update', { ...input, rules: `nocommands ${rules}` })
        : await this.ask(flags, 'user.create', { ...input, isExact: true });
      taken.push(user);
    }
    if (flags['dry-run'])
      this.say(`${plural(users.length, 'user')} can be imported. Nothing was changed.`);
    else {
      await this.print(userReport(taken));
      this.say(
        `\nClients now log in as ${tenant}:USER, or as ${tenant}/NAMESPACE:USER for another namespace.`,
      );
    }
  }

  /** Warns about what works differently here. */
  async #remark(tenant: string, { line, name, rules, hasSecret }: ListedUser): Promise<void> {
    const about = `line ${line}: user ${name}`;
    if (name === NAMELESS) {
      this.warn(
        `${about} is skipped: its clients now log in as the tenant, with full access: AUTH ` +
          `${tenant} SECRET. For a new secret: ${this.config.bin} tenant rotate-secret ${tenant}`,
      );
      return;
    }
    for (const message of await unknownNames(rules)) this.warn(`${about}: ${message}`);
    if (hasSecret) return;
    const remedy = `${this.config.bin} user rotate-secret ${tenant} ${name}`;
    this.warn(`${about} has no secret and cannot log in. To set one: ${remedy}`);
  }
}

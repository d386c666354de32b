import { Args, Flags } from '@oclif/core';
import { CachectlError } from '../../../model/errors.ts';
import { GUARDRAIL_MODES, GUARDRAIL_NAMES } from '../../../model/guardrail.ts';
import { AdminCommand, adminFlags } from '../../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../../cli/admin/guard.ts';
import { guardrailReport } from '../../../cli/tenants/guardrail-report.ts';
import { unknownNames } from '../../../cli/tenants/user-report.ts';
import { textArgument } from '../../../cli/input/arguments.ts';

export default class TenantGuardrailSet extends AdminCommand {
  static override summary = 'Set guardrails for the requests and keys of a tenant.';
  static override description =
    `The rules are ${GUARDRAIL_NAMES.join(', ')}. The value none removes a rule. Test a rule ` +
    'with --mode observe, which counts violations but allows the requests.';
  static override examples = [
    '<%= config.bin %> tenant guardrail set shop max-value-size=1mb max-ttl=7d --mode observe',
    '<%= config.bin %> tenant guardrail set shop max-value-size --mode enforce',
    '<%= config.bin %> tenant guardrail set shop denied-commands=keys,flushall --mode warn --namespace carts',
    '<%= config.bin %> tenant guardrail set shop max-ttl=none',
  ];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    rules: Args.string({
      description: 'Rules, as NAME=VALUE. Pass only NAME to change the mode of a rule.',
      required: true,
      ignoreStdin: true,
      multiple: true,
    }),
  };
  static override flags = {
    mode: Flags.option({
      options: GUARDRAIL_MODES,
      summary:
        'How violations are handled: observe counts them, warn also reports them in status, ' +
        'enforce rejects or modifies the request.',
    })(),
    namespace: Flags.string({ summary: 'Apply the rules to this namespace only.' }),
    'if-revision': revisionFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantGuardrailSet);
    const { mode, namespace } = flags;
    const rules = Object.fromEntries(args.rules.map((text) => ruleOf(text, mode)));
    const place = namespace === undefined ? {} : { namespace };
    const input = { tenant: args.tenant, ...place, rules, ...guardOf(flags) };
    const { guardrails } = await this.ask(flags, 'guardrail.set', input);
    const denied =
      guardrails.find(({ rule }) => rule === 'denied-commands')?.value.split(',') ?? [];
    for (const message of await unknownNames(denied.map((name) => `-${name}`).join(' '))) {
      this.warn(message);
    }
    await this.print(guardrailReport(guardrails));
  }
}

type Mode = (typeof GUARDRAIL_MODES)[number];

/** @throws {CachectlError} `ERR_CACHECTL_USAGE` if there is neither a value nor a mode */
function ruleOf(
  text: string,
  mode: Mode | undefined,
): [string, { value?: string; mode?: Mode } | null] {
  const [name, ...rest] = text.split('=');
  const value = rest.join('=').trim();
  if (value === 'none') return [name, null];
  if (rest.length === 0 && mode === undefined) {
    const hint = 'Use NAME=VALUE, or pass --mode to change only its mode.';
    throw new CachectlError('ERR_CACHECTL_USAGE', `'${text}' has no value`, { hint });
  }
  return [
    name,
    { ...(rest.length === 0 ? {} : { value }), ...(mode === undefined ? {} : { mode }) },
  ];
}

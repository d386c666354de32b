import { CachectlError, EXIT } from '../model/errors.ts';
import { placeOfKey } from '../meta/admin/key-text.ts';
import { AdminCommand, adminFlags, timeoutOf } from '../cli/admin/admin-command.ts';
import { targetOf } from '../cli/admin/cluster-target.ts';
import { clientSettings, readClientSettings } from '../cli/data/data-client.ts';
import { askForKey, type Answer } from '../cli/diagnostics/key-facts.ts';
import { describeKey, reasonsWhy, type KeyLocation } from '../cli/diagnostics/key-report.ts';
import { pause } from '../cli/output/pause.ts';
import { flagsOf } from '../cli/input/settings.ts';
import { textArgument } from '../cli/input/arguments.ts';

/** The leader may learn of a new primary slightly later than the nodes do. */
const TRIES = 5;
const BETWEEN_TRIES_MS = 200;

type Flags = Readonly<Record<string, unknown>>;

interface Found {
  readonly found: KeyLocation;
  readonly answer: Answer | null;
  /** Why the primary could not be queried; the key's location is still known. */
  readonly trouble?: CachectlError;
}

export default class Why extends AdminCommand {
  static override summary = 'Show where a key is stored, how it is used, or why it may be missing.';
  static override description =
    'Exits with 3 if the key does not exist, and with 5 if its shard is unavailable.';
  static override examples = [
    '<%= config.bin %> why session:42',
    '<%= config.bin %> why cart:7 --tenant shop',
    '<%= config.bin %> why session:42 --json',
  ];
  static override args = { key: textArgument('Key, in UTF-8.') };
  static override flags = {
    ...flagsOf({ tenant: clientSettings.tenant, secret: clientSettings.secret }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Why);
    const { found, answer, trouble } = await this.#find(flags, args.key);
    if (trouble !== undefined) {
      const { message, hint } = trouble;
      const advice = hint === undefined ? '' : ` ${hint}`;
      this.warn(`cannot query the key on ${found.owner?.name}: ${message}${advice}`);
    }
    const { slot, shard, owner } = found;
    const isMissing = answer !== null && answer.key === null;
    const receipts = isMissing
      ? (await this.ask(flags, 'receipt.list', { shard: shard.id })).receipts
      : [];
    const reasons = isMissing ? reasonsWhy(found, answer.losses, receipts) : [];
    await this.print({
      kind: 'Key',
      data: {
        key: args.key,
        slot,
        shard,
        owner: owner?.name ?? null,
        isMissing: answer === null ? null : isMissing,
        facts: answer?.key ?? null,
        losses: answer?.losses ?? null,
        reasons,
      },
      view: describeKey(found, answer, reasons),
      names: [args.key],
    });
    if (trouble !== undefined) this.exit(trouble.exitCode);
    if (answer === null) this.exit(EXIT.unhealthy);
    if (isMissing) this.exit(EXIT.notFound);
  }

  async #find(flags: Flags, key: string): Promise<Found> {
    const { tenant, secret } = readClientSettings(flags);
    const { tlsCa, identity } = targetOf(flags);
    const caller = { tenant, secret, timeoutMs: timeoutOf(flags), tlsCa, identity };
    for (let attempt = 0; attempt < TRIES; attempt++) {
      if (attempt > 0) await pause(BETWEEN_TRIES_MS);
      const found = await this.#locate(flags, key);
      if (found.owner === null) return { found, answer: null };
      try {
        const answer = await askForKey(found.owner, caller, key);
        if (answer !== undefined) return { found, answer };
      } catch (trouble) {
        if (trouble instanceof CachectlError) return { found, answer: null, trouble };
        throw trouble;
      }
    }
    const message = `the shard of '${key}' is being moved`;
    throw new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint: 'Try again in a moment.' });
  }

  /** The slot of the named namespace, if it is a one-shard namespace. */
  async #homeOf(flags: Flags): Promise<number | undefined> {
    const [tenant = '', name] = readClientSettings(flags).tenant?.split('/', 2) ?? [];
    if (name === undefined) return undefined;
    const { namespaces } = await this.ask(flags, 'namespace.list', { tenant });
    return namespaces.find((namespace) => namespace.name === name)?.slot;
  }

  async #locate(flags: Flags, key: string): Promise<KeyLocation> {
    const { shards } = await this.ask(flags, 'shard.list', {});
    const { slot, shard } = placeOfKey(key, shards, await this.#homeOf(flags));
    if (shard === undefined) {
      const hint = 'See: cachectl doctor';
      throw new CachectlError('ERR_CACHECTL_CONNECT', 'the cluster has no shards yet', { hint });
    }
    const { nodes } = await this.ask(flags, 'node.list', {});
    const owner = nodes.find(({ id, isAlive }) => isAlive && id === shard.primary) ?? null;
    return { key, slot, shard, owner };
  }
}

/**
 * The directory that `cachectl init` writes:
 *
 *     cluster.yaml     the manifest, with its JSON schema next to it
 *     secrets/         tokens, and the secrets of the first tenants
 *     certs/           the CA, and a certificate for each machine
 *     machines/HOST/   everything that one machine needs; moved to `.removed` with the machine
 *
 * Of the settings in a machine's files, it changes only the lists of meta peers and the tokens. The three folders
 * are private to the user, and ignored by git.
 */
import {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import { few } from '../../model/few.ts';
import type { RevokedName } from '../../base/runtime/index.ts';
import {
  certificatesOf,
  commonNameOf,
  hostsOf,
} from '../../base/runtime/node/tls/certificate-files.ts';
import {
  caIn,
  createCertificate,
  renewCertificate,
  replaceFile,
  type WrittenFile,
} from '../tls/certificate-directory.ts';
import { editsFor, parseSettings, withPeers, type Peer } from './config-edits.ts';
import {
  folderOf,
  inventorySchema,
  isSame,
  newRolesOf,
  rolesOf,
  withMachines,
  withoutMachine,
  type Inventory,
  type Machine,
  type ProcessRole,
} from './inventory.ts';
import { roleFiles, type ClusterLayout, type Settings } from './machine-files.ts';
import { newSecret, TokenFiles } from './token-files.ts';
import { TOKEN_NAMES, withTokens, type Tokens } from './tokens.ts';

const FOLDERS = ['secrets', 'certs', 'machines'];
const SCHEMA = 'manifest.schema.json';
const INVENTORY = 'machines/inventory.json';
/** Where `install.sh` puts a machine's folder. */
const INSTALLED = '/etc/cachectl';
const CERTIFICATE_DAYS = 365;
const SCRIPTS = ['install.sh', 'start.sh'];

const firstManifest = (isOneShard: boolean): string => `# yaml-language-server: $schema=${SCHEMA}
# The tenants and settings of the cluster. After a change: cachectl apply -f cluster.yaml
version: 1
tenants:
  # For administration only: it can observe all other tenants.
  default:
    secret: { file: secrets/default }
  app:
    secret: { file: secrets/app }${isOneShard ? '\n    one-shard: true' : ''}
    # max-memory: 1gb
    # For job queues:
    # policy: noeviction
`;

export class ClusterDirectory {
  readonly path: string;
  readonly tokens: TokenFiles;
  readonly #templates: string;

  /** @param templates the folder `deploy` of the package */
  constructor(path: string, templates: string) {
    this.path = path;
    this.tokens = new TokenFiles(join(path, 'secrets'));
    this.#templates = templates;
  }

  /** The directory that has `certificates` as its `certs`, if `init` wrote one. */
  static around(certificates: string, templates: string): ClusterDirectory | undefined {
    const path = join(certificates, '..');
    const isOfInit =
      basename(resolve(certificates)) === 'certs' && existsSync(join(path, INVENTORY));
    return isOfInit ? new ClusterDirectory(path, templates) : undefined;
  }

  get adminToken(): string {
    return this.tokens.read('admin').current;
  }

  get caFile(): string {
    return join(this.path, 'certs/ca.crt');
  }

  folderOf(machine: Machine): string {
    return join(this.path, 'machines', folderOf(machine));
  }

  /** The files of the machine's certificate. */
  pairOf(machine: Machine, folder = this.folderOf(machine)): { cert: string; key: string } {
    const [cert, key] = ['crt', 'key'].map((kind) => join(folder, `${folderOf(machine)}.${kind}`));
    return { cert, key };
  }

  /**
   * What covers the latest certificate of a machine, or of a removed one, and all earlier ones.
   * Undefined if the certificate is gone, or another machine has one that it would cover too.
   */
  revocationOf(machine: Machine): RevokedName | undefined {
    const { machines } = this.inventory();
    const own = machines.find((one) => isSame(one, machine));
    const certificatesIn = (one: Machine, ...folders: string[]): RevokedName[] =>
      folders
        .map((folder) => this.pairOf(one, folder).cert)
        .filter((path) => existsSync(path))
        .map((path) => certificatesOf(path)[0])
        .map((it) => ({ name: commonNameOf(it) ?? '', notBeforeMs: it.validFromDate.getTime() }));
    const certs = own === undefined ? [] : [join(this.path, 'certs')];
    const latest = certificatesIn(machine, this.#lastFolderOf(machine), ...certs)
      .toSorted((one, other) => other.notBeforeMs - one.notBeforeMs)
      .at(0);
    if (latest === undefined || latest.name === '') return undefined;
    // The next machine at its address has the same name, in a later certificate.
    const isShared = (one: Machine): boolean =>
      certificatesIn(one, this.folderOf(one)).some(
        ({ name, notBeforeMs }) =>
          name === latest.name && (one.host !== machine.host || notBeforeMs <= latest.notBeforeMs),
      );
    return machines.some((one) => one !== own && isShared(one)) ? undefined : latest;
  }

  /** A certificate that the machine's settings name instead of its own, which `revocationOf` does not cover. */
  otherCertificateOf(machine: Machine): string | undefined {
    const own = this.pairOf(machine, INSTALLED).cert;
    return rolesOf(machine)
      .map((role) => this.settingsOf(machine, role, this.#lastFolderOf(machine))?.['tls-cert'])
      .filter((file) => typeof file === 'string')
      .find((file) => resolve(INSTALLED, file) !== own);
  }

  /** Writes the current tokens into the machines' folders, and returns those that have changed. */
  writeTokens(): Machine[] {
    const tokens = this.tokens.all();
    return this.inventory().machines.filter((machine) =>
      this.#edit(machine, 'env', (text, role) => withTokens(text, role, tokens)),
    );
  }

  /** Copies the CA's revocation list to the machines that use it, and returns the others. */
  spreadRevocationList(): Machine[] {
    return this.inventory().machines.filter((machine) => {
      const uses = rolesOf(machine).map(
        (role) => this.settingsOf(machine, role)?.['tls-crl'] === 'ca.crl',
      );
      if (uses.includes(true)) {
        replaceFile(join(this.folderOf(machine), 'ca.crl'), this.#read('certs/ca.crl'), 0o644);
        this.#refresh(machine);
      }
      return uses.includes(false);
    });
  }

  /** The folder of a machine, or of a removed one. */
  #lastFolderOf(machine: Machine): string {
    const { machines, removed } = this.inventory();
    const isIt = (one: Machine): boolean => isSame(one, machine);
    return machines.some(isIt)
      ? this.folderOf(machine)
      : this.#archiveOf(machine, removed.findLastIndex(isIt));
  }

  #archiveOf(machine: Machine, index: number): string {
    return join(this.path, 'machines/.removed', `${index + 1}-${folderOf(machine)}`);
  }

  /** @throws {CachectlError} `ERR_CACHECTL_EXISTS` */
  refuseIfUsed(): void {
    const hint = 'To add machines to that cluster, pass --add. For a new one, pass another --dir.';
    this.#refuseExisting(['cluster.yaml', SCHEMA, ...FOLDERS], hint);
  }

  /**
   * After a failure it removes what it has written, so that it can be repeated.
   *
   * @returns the new cluster's tokens
   */
  async create(machines: readonly Machine[], shards?: number): Promise<Tokens> {
    const written: string[] = [];
    try {
      return await this.#create(machines, shards, written);
    } catch (error) {
      for (const name of written) rmSync(join(this.path, name), { recursive: true, force: true });
      throw error;
    }
  }

  async #create(
    machines: readonly Machine[],
    shards: number | undefined,
    written: string[],
  ): Promise<Tokens> {
    mkdirSync(this.path, { recursive: true });
    for (const folder of FOLDERS) {
      mkdirSync(join(this.path, folder), { mode: 0o700 });
      written.push(folder);
      this.#write(`${folder}/.gitignore`, '*\n');
    }
    for (const name of TOKEN_NAMES) this.tokens.write(name, { current: newSecret() });
    for (const name of ['default', 'app'])
      this.#write(`secrets/${name}`, `${newSecret()}\n`, 0o600);
    this.#write(
      'cluster.yaml',
      firstManifest(machines.some(({ namespace }) => namespace !== undefined)),
    );
    written.push('cluster.yaml');
    this.#write(SCHEMA, this.#template(SCHEMA));
    written.push(SCHEMA);
    const tokens = this.tokens.all();
    const layout = { machines, isNew: true, shards, tokens };
    for (const machine of machines) await this.#writeMachine(machine, layout, []);
    this.#writeInventory({ machines, removed: [] });
    return tokens;
  }

  /** @param changed machines that are new, or have new roles */
  async add(changed: readonly Machine[]): Promise<void> {
    const before = this.inventory();
    const paths = changed.flatMap((machine) => {
      const name = folderOf(machine);
      const known = before.machines.find(({ host }) => host === machine.host);
      if (known === undefined) return [`machines/${name}`, `certs/${name}.crt`];
      return rolesOf(newRolesOf(machine, before.machines)).map(
        (role) => `machines/${name}/${role}.yaml`,
      );
    });
    this.#refuseExisting(paths, 'If it is left from an earlier attempt, remove it.');
    const after = withMachines(before, changed);
    const layout = { machines: after.machines, isNew: false, tokens: this.tokens.all() };
    for (const machine of changed) await this.#writeMachine(machine, layout, before.machines);
    this.#writeInventory(after);
  }

  /**
   * Forgets a machine, and writes the current meta peers into the config files of the others.
   *
   * @returns where its folder and certificate are now, and the machines whose files have changed
   */
  remove(gone: Machine, peers: readonly Peer[]): { archive: string; updated: Machine[] } {
    const after = withoutMachine(this.inventory(), gone);
    const updated = after.machines.filter((machine) =>
      this.#edit(machine, 'yaml', (text, role) => withPeers(text, role, peers)),
    );
    const name = folderOf(gone);
    const archive = this.#archiveOf(gone, after.removed.length - 1);
    mkdirSync(join(archive, '..'), { recursive: true });
    if (existsSync(this.folderOf(gone))) renameSync(this.folderOf(gone), archive);
    mkdirSync(archive, { recursive: true });
    for (const file of [`${name}.crt`, `${name}.key`]) {
      const path = join(this.path, 'certs', file);
      if (existsSync(path)) renameSync(path, join(archive, file));
    }
    this.#writeInventory(after);
    return { archive, updated };
  }

  /**
   * Renews certificates, in `certs` and in the machines' folders.
   *
   * @param hosts if not empty, they replace a certificate's names
   */
  async renew(
    machines: readonly Machine[],
    days = CERTIFICATE_DAYS,
    hosts: readonly string[] = [],
  ): Promise<WrittenFile[]> {
    this.#requireTrusted();
    const written: WrittenFile[] = [];
    for (const machine of machines) {
      const name = folderOf(machine);
      written.push(
        ...(await renewCertificate({ directory: join(this.path, 'certs'), name, hosts, days })),
      );
      if (!existsSync(this.folderOf(machine))) continue;
      this.#refresh(machine);
      for (const file of [`${name}.crt`, `${name}.key`]) {
        written.push({ path: join(this.folderOf(machine), file), meaning: 'copy for the machine' });
      }
    }
    return written;
  }

  /** A process cannot start with a certificate of a CA that it lacks, and refuses members that have one. */
  #requireTrusted(): void {
    const { certificate } = caIn(join(this.path, 'certs'));
    const lacking = this.inventory().machines.filter((machine) => {
      const path = join(this.folderOf(machine), 'ca.crt');
      return existsSync(path) && !certificatesOf(path).map(String).includes(certificate);
    });
    if (lacking.length === 0) return;
    const message = `the ca.crt of ${few(lacking.map(({ host }) => host))} lacks the CA that would sign. Nothing was changed`;
    const hint = `Copy ${this.caFile} to their folders, and to ${INSTALLED} on the machines.`;
    throw new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint });
  }

  /** @throws {CachectlError} */
  inventory(): Inventory {
    const text = this.#read(INVENTORY);
    try {
      return inventorySchema.parse(JSON.parse(text));
    } catch {
      const message = `${join(this.path, INVENTORY)} is damaged, or from a newer release`;
      throw new CachectlError('ERR_CACHECTL_CONFIG_FILE', message);
    }
  }

  /**
   * The settings in a machine's config file; undefined if it has no such file.
   *
   * @throws {CachectlError} `ERR_CACHECTL_CONFIG_FILE`
   */
  settingsOf(
    machine: Machine,
    role: ProcessRole,
    folder = this.folderOf(machine),
  ): Settings | undefined {
    const path = join(folder, `${role}.yaml`);
    return existsSync(path) ? parseSettings(path, readFileSync(path, 'utf8')) : undefined;
  }

  #writeInventory({ machines, removed }: Inventory): void {
    const text = JSON.stringify({ version: 1, machines, removed }, undefined, 2);
    replaceFile(join(this.path, INVENTORY), `${text}\n`, 0o644);
  }

  /** Writes the roles that the machine does not have in `before`. */
  async #writeMachine(
    machine: Machine,
    layout: ClusterLayout,
    before: readonly Machine[],
  ): Promise<void> {
    const name = folderOf(machine);
    const old = before.find(({ host }) => host === machine.replaces);
    const files = rolesOf(newRolesOf(machine, before)).flatMap((role) => {
      const unit = `cachectl-${role}.service`;
      const models = (old === undefined ? before : [old]).flatMap((model) => {
        const settings = this.settingsOf(model, role);
        return settings === undefined ? [] : [{ machine: model, settings }];
      });
      const edits = editsFor(machine, role, models, layout);
      return [
        ...models.slice(0, 1).flatMap((model) => this.#filesNamedIn(edits, model.machine)),
        ...roleFiles(machine, role, layout, edits),
        [unit, this.#template(unit)],
      ];
    });
    if (!existsSync(join(this.path, `certs/${name}.crt`))) {
      await createCertificate({
        directory: join(this.path, 'certs'),
        name,
        hosts: [machine.host, ...(old === undefined ? [] : this.#otherNamesOf(old))],
        days: CERTIFICATE_DAYS,
        isOfClient: false,
      });
    }
    mkdirSync(this.folderOf(machine), { recursive: true, mode: 0o700 });
    for (const [file, text] of [...files, ['ca.crt', this.#read('certs/ca.crt')]]) {
      const path = `machines/${name}/${file}`;
      if (!existsSync(join(this.path, path))) this.#write(path, text, modeOf(file));
    }
    this.#refresh(machine);
  }

  /** Copies the current certificate and scripts to a machine's folder. */
  #refresh(machine: Machine): void {
    const name = folderOf(machine);
    const pair = [`${name}.key`, `${name}.crt`];
    const hasPair = pair.every((file) => existsSync(join(this.path, 'certs', file)));
    const files = [
      ...(hasPair ? pair : []).map((file) => [file, this.#read(`certs/${file}`)]),
      ...SCRIPTS.map((file) => [file, this.#template(file)]),
    ];
    for (const [file, text] of files) {
      replaceFile(join(this.folderOf(machine), file), text, modeOf(file));
    }
  }

  /** The names that were added to a machine's certificate, such as that of a load balancer. */
  #otherNamesOf(machine: Machine): string[] {
    const path = join(this.path, `certs/${folderOf(machine)}.crt`);
    const names = existsSync(path) ? hostsOf(certificatesOf(path)[0]) : [];
    return names.filter((name) => name !== machine.host);
  }

  /** The files in a machine's folder that settings refer to, such as a revocation list. */
  #filesNamedIn(settings: Settings, machine: Machine): string[][] {
    return Object.values(settings).flatMap((file) => {
      if (typeof file !== 'string' || file !== basename(file)) return [];
      const path = join(this.folderOf(machine), file);
      const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
      return isFile ? [[file, readFileSync(path, 'utf8')]] : [];
    });
  }

  /**
   * @param edit returns undefined to leave a role's file as it is
   * @returns whether a file has changed
   */
  #edit(
    machine: Machine,
    kind: 'yaml' | 'env',
    edit: (text: string, role: ProcessRole) => string | undefined,
  ): boolean {
    const changed = rolesOf(machine).filter((role) => {
      const path = join(this.folderOf(machine), `${role}.${kind}`);
      const text = existsSync(path) ? edit(readFileSync(path, 'utf8'), role) : undefined;
      if (text !== undefined) replaceFile(path, text, statSync(path).mode);
      return text !== undefined;
    });
    if (changed.length > 0) this.#refresh(machine);
    return changed.length > 0;
  }

  #refuseExisting(files: readonly string[], hint: string): void {
    const found = files.map((file) => join(this.path, file)).find((path) => existsSync(path));
    if (found === undefined) return;
    throw new CachectlError('ERR_CACHECTL_EXISTS', `${found} already exists`, { hint });
  }

  #template(name: string): string {
    return readFileSync(join(this.#templates, name), 'utf8');
  }

  #read(file: string): string {
    const path = join(this.path, file);
    if (existsSync(path)) return readFileSync(path, 'utf8');
    const hint = 'Pass the directory that `cachectl init` wrote as --dir.';
    throw new CachectlError('ERR_CACHECTL_NOT_FOUND', `${path} does not exist`, { hint });
  }

  #write(file: string, text: string, mode = 0o644): void {
    writeFileSync(join(this.path, file), text, { mode, flag: 'wx' });
  }
}

const modeOf = (file: string): number =>
  /\.(?:env|key)$/.test(file) ? 0o600 : file.endsWith('.sh') ? 0o755 : 0o644;

/** Config documents, their history, and their rollouts. */
import {
  checkLiveSettings,
  configDocumentSchema,
  METADATA_KEYS,
  rolloutSchema,
  suggest,
  tenantRolloutSchema,
  type ConfigDocument,
  type ConfigValues,
  type Rollout,
  type TenantRollout,
} from '../../model/index.ts';
import { type Draft, settled, type Stored } from '../change/index.ts';
import {
  checkRevision,
  conflict,
  notFound,
  type Answer,
  type ReadHandlers,
  type WriteHandlers,
  type Writing,
} from './handlers.ts';
import { putRolloutPlan, shownPlan } from './rollout-plans.ts';
import type { CheckedInput } from './schemas.ts';
import { isInProgress, readTenantRollout, tenantRolloutView } from './tenant-rollouts.ts';
import type { ConfigChange, ConfigView } from './views.ts';

/** Versions kept per document. */
const VERSIONS_MAX = 1000;
/** Old versions deleted per commit. */
const FORGOTTEN_MAX = 500;

export const configReads = {
  'config.list': ({ draft, revision }) => ({
    configs: draft
      .readAll(METADATA_KEYS.configs, configDocumentSchema)
      .map((newest) => view(inForce(draft, newest))),
    revision,
  }),
  'config.get': ({ draft }, { name, version }) => {
    const newest = readConfig(draft, name);
    const found =
      version === undefined ? inForce(draft, newest) : readVersion(draft, name, version);
    return { config: view(found) };
  },
  'config.history': ({ draft }, { name, limit }) => {
    readConfig(draft, name);
    const versions = draft.readAll(METADATA_KEYS.configHistory(name), configDocumentSchema);
    return { versions: versions.map(view).toReversed().slice(0, limit) };
  },
  'config.diff': ({ draft }, { name, from, to }) => {
    const { value: newest } = readConfig(draft, name);
    const toVersion = to ?? newest.version;
    const fromVersion = from ?? toVersion - 1;
    const valuesOf = (version: number): ConfigValues =>
      version === 0 ? {} : readVersion(draft, name, version).value.values;
    const changes = changesBetween(valuesOf(fromVersion), valuesOf(toVersion));
    return { name, from: fromVersion, to: toVersion, changes };
  },
  'rollout.status': ({ draft, revision }, { document }) => {
    const ofTenants = draft
      .readAll(METADATA_KEYS.tenantRollouts, tenantRolloutSchema)
      .filter(({ value: { tenant } }) => document === undefined || tenant === document)
      .map(tenantRolloutView);
    const isOfTenantAlone =
      ofTenants.length > 0 &&
      document !== undefined &&
      draft.get(METADATA_KEYS.rollout(document)) === undefined;
    const rollouts =
      document === undefined
        ? draft.readAll(METADATA_KEYS.rollouts, rolloutSchema)
        : isOfTenantAlone
          ? []
          : [readRollout(draft, document)];
    return {
      rollouts: [
        ...rollouts.map((one) => ({ ...view(one), ...shownPlan(draft, one.value) })),
        ...ofTenants,
      ],
      revision,
    };
  },
} satisfies Partial<ReadHandlers>;

export const configWrites = {
  'config.set': (context, input) => {
    const before = context.draft.read(METADATA_KEYS.config(input.name), configDocumentSchema);
    const values = { ...valuesInForce(context.draft, before), ...input.set };
    for (const setting of input.unset) {
      if (!Object.hasOwn(values, setting)) {
        const hint = `See: cachectl config get ${input.name}`;
        throw notFound(`setting '${setting}' in config '${input.name}'`, hint);
      }
    }
    const kept = Object.entries(values).filter(([setting]) => !input.unset.includes(setting));
    return writeConfig(context, 'config.set', input, before, Object.fromEntries(kept));
  },
  'config.apply': (context, input) => {
    const before = context.draft.read(METADATA_KEYS.config(input.name), configDocumentSchema);
    return writeConfig(context, 'config.apply', input, before, input.values);
  },
  'config.delete': (context, { name, ifRevision }) => {
    const { draft } = context;
    const found = readConfig(draft, name);
    checkRevision(`config '${name}'`, found, ifRevision);
    refuseWhileRolling(draft, name);
    // Keep the history: version numbers identify what nodes have, and must not be reused.
    draft.delete(METADATA_KEYS.config(name));
    draft.delete(METADATA_KEYS.rollout(name));
    const plan = METADATA_KEYS.rolloutPlan(name);
    if (draft.get(plan) !== undefined) draft.delete(plan);
    const settings = Object.keys(inForce(draft, found).value.values);
    const text = settings.length === 0 ? 'without settings' : `${settings.join(', ')} unset`;
    context.draft.event({ operation: 'config.delete', subject: `config ${name}`, message: text });
    return () => ({ name });
  },
  'rollout.pause': (context, input) => setPaused(context, 'rollout.pause', input, true),
  'rollout.resume': (context, input) => setPaused(context, 'rollout.resume', input, false),
  'rollout.rollback': (context, input) => {
    const { document, ifRevision, isTenant } = input;
    if (isTenant === true) return steerTenant(context, input, 'rollout.rollback');
    const { draft } = context;
    const found = readRollout(draft, document);
    checkRevision(`the rollout of '${document}'`, found, ifRevision);
    const { value: rollout } = found;
    if (rollout.phase === 'rolled-back') {
      return (revision) => ({ rollout: view(settled(found, revision)) });
    }
    const { versionBefore } = rollout;
    if (versionBefore !== 0) {
      const { values } = readVersion(draft, document, versionBefore).value;
      const withdrawn = readVersion(draft, document, rollout.version).value.values;
      const back = Object.keys(values).filter((setting) => !Object.hasOwn(withdrawn, setting));
      refuseTaken(draft, document, back);
    }
    const error = `rolled back by ${context.who}`.slice(0, 500);
    const rolledBack: Rollout = { ...rollout, phase: 'rolled-back', isPaused: false, error };
    draft.put(METADATA_KEYS.rollout(document), rolledBack);
    const text = `from version ${rollout.version} to ${rollout.versionBefore}`;
    const subject = `config ${document}`;
    context.draft.event({ operation: 'rollout.rollback', subject, message: text });
    return (revision) => ({ rollout: { ...rolledBack, revision } });
  },
} satisfies Partial<WriteHandlers>;

function view<T extends object>({ value, revision }: Stored<T>): T & Pick<Stored<T>, 'revision'> {
  return { ...value, revision };
}

function readConfig(draft: Draft, name: string): Stored<ConfigDocument> {
  const found = draft.read(METADATA_KEYS.config(name), configDocumentSchema);
  if (found !== undefined) return found;
  const names = draft.list(METADATA_KEYS.configs).map(({ key }) => key.split('/')[1]);
  const near = suggest(name, names);
  const hint = near === undefined ? 'See: cachectl config list' : `Did you mean '${near}'?`;
  throw notFound(`config '${name}'`, hint);
}

function readVersion(draft: Draft, name: string, version: number): Stored<ConfigDocument> {
  const found = draft.read(METADATA_KEYS.configVersion(name, version), configDocumentSchema);
  if (found !== undefined) return found;
  throw notFound(`version ${version} of config '${name}'`, `See: cachectl config history ${name}`);
}

function readRollout(draft: Draft, document: string): Stored<Rollout> {
  const found = draft.read(METADATA_KEYS.rollout(document), rolloutSchema);
  if (found !== undefined) return found;
  readConfig(draft, document);
  throw notFound(`rollout of config '${document}'`, 'See: cachectl rollout status');
}

function writeConfig(
  context: Writing,
  operation: 'config.set' | 'config.apply',
  input: Omit<CheckedInput<'config.apply'>, 'values'>,
  before: Stored<ConfigDocument> | undefined,
  values: ConfigValues,
): Answer<'config.set'> {
  const { draft, nowMs, who } = context;
  const { name, message, ifRevision } = input;
  checkRevision(`config '${name}'`, before, ifRevision);
  const changes = changesBetween(valuesInForce(draft, before), values);
  if (before !== undefined && changes.length === 0) {
    const same = inForce(draft, before);
    return (revision) => ({ config: view(settled(same, revision)), changes, isChanged: false });
  }
  // Validate only changed settings: a newer release may no longer know an existing one.
  checkLiveSettings(
    Object.fromEntries(changes.flatMap(({ setting, to }) => (to === null ? [] : [[setting, to]]))),
  );
  refuseTaken(
    draft,
    name,
    changes.flatMap(({ setting, to }) => (to === null ? [] : [setting])),
  );
  const versionBefore = refuseWhileRolling(draft, name);
  const version = (before?.value.version ?? lastVersion(draft, name)) + 1;
  const document: ConfigDocument = {
    name,
    version,
    values,
    message,
    author: who,
    createdAtMs: nowMs,
  };
  draft.put(METADATA_KEYS.config(name), document);
  draft.put(METADATA_KEYS.configVersion(name, version), document);
  forgetOldVersions(draft, name, versionBefore);
  const rollout: Rollout = {
    document: name,
    version,
    versionBefore,
    phase: 'canary',
    isPaused: false,
    nodes: [],
    waveSinceMs: nowMs,
  };
  draft.put(METADATA_KEYS.rollout(name), rollout);
  putRolloutPlan(context, rollout, input);
  const text = `version ${version}: ${changes.map(describeChange).join(', ')}`;
  context.draft.event({ operation, subject: `config ${name}`, message: text });
  return (revision) => ({ config: { ...document, revision }, changes, isChanged: true });
}

/**
 * The version that nodes have or are getting: the newest, unless it was rolled back. Version 0 has
 * no settings. The revision is always the newest version's, which `ifRevision` is compared with.
 */
function inForce(
  draft: Draft,
  newest: Stored<ConfigDocument>,
): Stored<Omit<ConfigView, 'revision'>> {
  const { name } = newest.value;
  const rollout = draft.read(METADATA_KEYS.rollout(name), rolloutSchema)?.value;
  if (rollout?.phase !== 'rolled-back') return newest;
  const { versionBefore: version } = rollout;
  const value =
    version === 0
      ? { ...newest.value, version, values: {}, message: '' }
      : readVersion(draft, name, version).value;
  return { value, revision: newest.revision };
}

function valuesInForce(draft: Draft, newest: Stored<ConfigDocument> | undefined): ConfigValues {
  return newest === undefined ? {} : inForce(draft, newest).value.values;
}

/** The last version of a deleted document; 0 if there was none. */
function lastVersion(draft: Draft, name: string): number {
  const versions = draft.readAll(METADATA_KEYS.configHistory(name), configDocumentSchema);
  return versions.at(-1)?.value.version ?? 0;
}

/** Deletes the oldest versions, except the one that a rollback would restore. */
function forgetOldVersions(draft: Draft, name: string, versionBefore: number): void {
  const inForceKey = METADATA_KEYS.configVersion(name, versionBefore);
  const old = draft.list(METADATA_KEYS.configHistory(name)).slice(0, -VERSIONS_MAX);
  for (const { key } of old.slice(0, FORGOTTEN_MAX)) if (key !== inForceKey) draft.delete(key);
}

/** A node has one value per setting, so only one document may define it. */
function refuseTaken(draft: Draft, name: string, settings: readonly string[]): void {
  for (const { value: other } of draft.readAll(METADATA_KEYS.configs, configDocumentSchema)) {
    if (other.name === name) continue;
    const taken = settings.find((setting) => holds(draft, other, setting));
    if (taken === undefined) continue;
    const hint = `Change it there: cachectl config set ${other.name} ${taken}=VALUE`;
    throw conflict(`config '${other.name}' already has the setting '${taken}'`, hint);
  }
}

/** Whether a document has a setting, or would have it again after a rollback. */
function holds(draft: Draft, document: ConfigDocument, setting: string): boolean {
  const rollout = draft.read(METADATA_KEYS.rollout(document.name), rolloutSchema)?.value;
  const isBack = rollout?.phase === 'rolled-back';
  if (!isBack && Object.hasOwn(document.values, setting)) return true;
  if (rollout === undefined || rollout.phase === 'done' || rollout.versionBefore === 0)
    return false;
  const before = readVersion(draft, document.name, rollout.versionBefore).value;
  return Object.hasOwn(before.values, setting);
}

/** @returns the version that all nodes have; 0 if none */
function refuseWhileRolling(draft: Draft, name: string): number {
  const rollout = draft.read(METADATA_KEYS.rollout(name), rolloutSchema)?.value;
  if (rollout === undefined) return 0;
  if (!isInProgress(rollout)) {
    return rollout.phase === 'done' ? rollout.version : rollout.versionBefore;
  }
  const text = `version ${rollout.version} of config '${name}' is still being rolled out`;
  throw conflict(text, `Wait for it, or: cachectl rollout rollback ${name}`);
}

function setPaused(
  context: Writing,
  operation: 'rollout.pause' | 'rollout.resume',
  { document, ifRevision, isTenant }: CheckedInput<'rollout.pause'>,
  isPaused: boolean,
): Answer<'rollout.pause'> {
  if (isTenant === true) return steerTenant(context, { document, ifRevision }, operation);
  const found = readRollout(context.draft, document);
  checkRevision(`the rollout of '${document}'`, found, ifRevision);
  if (!isInProgress(found.value)) {
    throw conflict(`the rollout of '${document}' has already ended: ${found.value.phase}`);
  }
  if (found.value.isPaused === isPaused)
    return (revision) => ({ rollout: view(settled(found, revision)) });
  const rollout: Rollout = { ...found.value, isPaused, waveSinceMs: context.nowMs };
  context.draft.put(METADATA_KEYS.rollout(document), rollout);
  const text = `version ${rollout.version}, ${rollout.phase}`;
  context.draft.event({ operation, subject: `config ${document}`, message: text });
  return (revision) => ({ rollout: { ...rollout, revision } });
}

/**
 * Pauses, resumes or rolls back a tenant's rollout. The tenant's record is unchanged until it ends.
 */
function steerTenant(
  context: Writing,
  { document: tenant, ifRevision }: Pick<CheckedInput<'rollout.pause'>, 'document' | 'ifRevision'>,
  operation: 'rollout.pause' | 'rollout.resume' | 'rollout.rollback',
): Answer<'rollout.pause'> {
  const found = readTenantRollout(context.draft, tenant);
  const { value: rollout } = found;
  checkRevision(`the rollout of tenant '${tenant}'`, found, ifRevision);
  if (!isInProgress(rollout))
    throw conflict(`the rollout of '${tenant}' has already ended: ${rollout.phase}`);
  const steered: TenantRollout =
    operation === 'rollout.rollback'
      ? {
          ...rollout,
          phase: 'rolled-back',
          isPaused: false,
          error: `rolled back by ${context.who}`,
        }
      : { ...rollout, isPaused: operation === 'rollout.pause', waveSinceMs: context.nowMs };
  context.draft.put(METADATA_KEYS.tenantRollout(tenant), steered);
  const text = `version ${rollout.version}, ${rollout.phase}`;
  context.draft.event({ operation, subject: `tenant ${tenant}`, message: text });
  return (revision) => ({ rollout: tenantRolloutView({ value: steered, revision }) });
}

function changesBetween(before: ConfigValues, after: ConfigValues): ConfigChange[] {
  const settings = [...new Set([...Object.keys(before), ...Object.keys(after)])].toSorted();
  return settings
    .map((setting) => ({
      setting,
      from: before[setting] ?? null,
      to: after[setting] ?? null,
    }))
    .filter(({ from, to }) => from !== to);
}

function describeChange({ setting, from, to }: ConfigChange): string {
  if (to === null) return `${setting} is unset`;
  return from === null ? `${setting}=${to}` : `${setting} ${from} → ${to}`;
}

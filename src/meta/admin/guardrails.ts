/** Guardrails: listing and validating rules, and reporting their violations. */
import {
  CachectlError,
  checkedGuardrail,
  configDocumentSchema,
  contradictionIn,
  GUARDRAIL_MODES,
  guardrailHitsSchema,
  describeGuardrail,
  GUARDRAILS_MAX,
  guardrailsSchema,
  limitIn,
  LIVE_SETTINGS,
  METADATA_KEYS,
  type GuardrailHits,
  type GuardrailSettings,
  type GuardrailsRecord,
} from '../../model/index.ts';
import type { Draft, Stored } from '../change/index.ts';
import type { GuardrailView } from './guardrail-operations.ts';
import {
  checkRevision,
  notFound,
  type ReadHandlers,
  type Reading,
  type WriteHandlers,
  type Writing,
} from './handlers.ts';
import type { CheckedInput } from './schemas.ts';
import { readNamespace, readTenant } from './tenants.ts';

const WARNINGS_SHOWN = 5;
const RECENT_MS = 3_600_000;

export const guardrailReads = {
  'guardrail.list': ({ draft, revision }, { tenant }) => {
    if (tenant !== undefined) readTenant(draft, tenant);
    const prefix =
      tenant === undefined ? METADATA_KEYS.guardrails : METADATA_KEYS.guardrailsOf(tenant);
    const records = draft.readAll(prefix, guardrailsSchema);
    return { guardrails: records.flatMap((record) => viewsOf(draft, record)), revision };
  },
} satisfies Partial<ReadHandlers>;

export const guardrailWrites = {
  'guardrail.set': (context, { tenant, namespace, rules: changes, ifRevision }) => {
    const { draft } = context;
    readTenant(draft, tenant);
    if (namespace !== undefined) readNamespace(draft, tenant, namespace);
    const key = METADATA_KEYS.guardrail(tenant, namespace);
    const found = draft.read(key, guardrailsSchema);
    const subject =
      namespace === undefined ? `tenant ${tenant}` : `namespace ${tenant}/${namespace}`;
    checkRevision(`guardrails of ${subject}`, found, ifRevision);
    if (found === undefined && draft.list(METADATA_KEYS.guardrails).length >= GUARDRAILS_MAX) {
      const message = `guardrails are set for ${GUARDRAILS_MAX} tenants and namespaces, the most allowed`;
      throw new CachectlError('ERR_CACHECTL_VALUE', message);
    }
    const before = found?.value.rules ?? {};
    const rules = changed(before, changes, subject);
    const place = namespace === undefined ? { tenant } : { tenant, namespace };
    const priority = found?.value.priority;
    const record: GuardrailsRecord = {
      ...place,
      rules,
      ...(priority === undefined ? {} : { priority }),
    };
    if (Object.keys(rules).length === 0 && priority === undefined) draft.delete(key);
    else draft.put(key, record);
    refuseContradictions(draft, tenant);
    warnOfNodes(context, rules);
    const descriptions = Object.keys(changes).map((name) => {
      const now = Object.hasOwn(rules, name) ? rules[name] : undefined;
      return now === undefined ? `${name} is removed` : `${name}=${now.value} (${now.mode})`;
    });
    draft.event({ operation: 'guardrail.set', subject, message: descriptions.join(', ') });
    return (revision) => ({
      guardrails: viewsOf(draft, { value: record, revision }),
    });
  },
} satisfies Partial<WriteHandlers>;

function changed(
  before: GuardrailSettings,
  changes: CheckedInput<'guardrail.set'>['rules'],
  subject: string,
): GuardrailSettings {
  const rules = new Map(Object.entries(before));
  for (const [name, change] of Object.entries(changes)) {
    const known = rules.get(name);
    if (change === null) {
      if (known === undefined) {
        throw notFound(`guardrail '${name}' of ${subject}`, 'See: cachectl tenant guardrail list');
      }
      rules.delete(name);
      continue;
    }
    const { value = known?.value, mode = known?.mode } = change;
    // Report an unknown name before a missing mode.
    const text = checkedGuardrail(name, value ?? '');
    if (mode === undefined) {
      const message = `${name} has no mode yet: choose how to handle violations`;
      throw new CachectlError('ERR_CACHECTL_VALUE', message, {
        hint: `Modes are ${GUARDRAIL_MODES.join(', ')}, such as: --mode observe`,
      });
    }
    rules.set(name, { value: text, mode });
  }
  return Object.fromEntries(rules);
}

/** A namespace's rules are merged with its tenant's, and the result must be consistent. */
function refuseContradictions(draft: Draft, tenant: string): void {
  const records = draft.readAll(METADATA_KEYS.guardrailsOf(tenant), guardrailsSchema);
  const general = records.find(({ value }) => value.namespace === undefined)?.value.rules;
  for (const { value } of records) {
    const message = contradictionIn({ ...general, ...value.rules });
    if (message === undefined) continue;
    const where =
      value.namespace === undefined ? '' : ` for namespace ${tenant}/${value.namespace}`;
    throw new CachectlError('ERR_CACHECTL_VALUE', `${message}${where}`);
  }
}

/** Warns of a rule above the nodes' own limit, which can never be violated. */
function warnOfNodes({ draft, warnings }: Writing, rules: GuardrailSettings): void {
  for (const name of ['max-value-size', 'max-key-size'] as const) {
    const rule = limitIn(rules, name);
    if (rule === undefined) continue;
    const { parse, format } = LIVE_SETTINGS[name];
    for (const { value: document } of draft.readAll(METADATA_KEYS.configs, configDocumentSchema)) {
      if (!Object.hasOwn(document.values, name)) continue;
      const most = parse(String(document.values[name]));
      if (most === undefined || rule.value <= most) continue;
      const message = `nodes already reject more than ${format(most)}, because of config '${document.name}'`;
      warnings.push(`${name} is ${format(rule.value)}, and ${message}`);
    }
  }
}

function viewsOf(
  draft: Draft,
  { value: record, revision }: Stored<GuardrailsRecord>,
): GuardrailView[] {
  const { tenant, namespace, rules } = record;
  const hits = draft.readAll(METADATA_KEYS.guardrailHitsOf(tenant), guardrailHitsSchema);
  return Object.entries(rules).map(([rule, { mode, value }]) => {
    const own = hits
      .map((one) => one.value)
      .filter(
        (one) =>
          one.rule === rule &&
          one.mode === mode &&
          (namespace === undefined
            ? !hasOwn(draft, tenant, one.namespace, rule)
            : one.namespace === namespace),
      );
    return { tenant, namespace: namespace ?? null, rule, mode, value, met: sumOf(own), revision };
  });
}

function hasOwn(draft: Draft, tenant: string, namespace: string, rule: string): boolean {
  const own = draft.read(METADATA_KEYS.guardrail(tenant, namespace), guardrailsSchema);
  return own !== undefined && Object.hasOwn(own.value.rules, rule);
}

function sumOf(hits: readonly GuardrailHits[]): GuardrailView['met'] {
  const [newest] = hits.toSorted((one, other) => other.lastMs - one.lastMs);
  if (newest === undefined) return null;
  return {
    count: hits.reduce((sum, { count }) => sum + count, 0),
    sinceMs: Math.min(...hits.map(({ sinceMs }) => sinceMs)),
    lastMs: newest.lastMs,
    nodes: [...new Set(hits.flatMap(({ nodes }) => nodes))].toSorted(),
    example: newest.example,
  };
}

/** A line for each rule in mode `warn` that was violated in the last hour. */
export function* guardrailWarnings({ draft, nowMs }: Reading): Generator<string> {
  const met = draft
    .readAll(METADATA_KEYS.guardrailHits, guardrailHitsSchema)
    .map(({ value }) => value)
    .filter(({ mode, lastMs }) => mode === 'warn' && nowMs - lastMs < RECENT_MS)
    .toSorted((one, other) => other.lastMs - one.lastMs);
  for (const hits of met.slice(0, WARNINGS_SHOWN)) {
    yield `tenant ${hits.tenant}: ${describeGuardrail(hits)}`;
  }
  const more = met.length - WARNINGS_SHOWN;
  if (more > 0) yield `${more} more guardrails were violated. See: cachectl tenant guardrail list`;
}

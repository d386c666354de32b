/** Raising the cluster's feature version, once every member supports the newest one. */
import {
  FEATURE_VERSION,
  few,
  FIRST_FEATURE_VERSION,
  METADATA_KEYS,
  nodeRecordSchema,
  storedSettings,
  storedSettingsSchema,
} from '../../model/index.ts';
import { conflict, notFound, type Answer, type Reading, type Writing } from './handlers.ts';
import type { FeatureVersions } from './host.ts';

/** @param ofPeers the versions that the meta peers have just reported */
export function finalizeUpgrade(
  context: Writing,
  ofPeers: FeatureVersions,
): Answer<'upgrade.finalize'> {
  const { draft, host, warnings } = context;
  const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema)?.value;
  if (settings === undefined) {
    throw notFound('cluster yet', 'It is created as soon as the meta peers have a leader.');
  }
  const { featureVersion: previousFeatureVersion = FIRST_FEATURE_VERSION } = settings;
  const answer = () => ({ featureVersion: FEATURE_VERSION, previousFeatureVersion });
  if (previousFeatureVersion >= FEATURE_VERSION) return answer;
  // A peer that was added after the question counts as unanswered.
  const peers = new Map(host.peers().map(({ name }) => [name, ofPeers.get(name)]));
  const obstacles = [
    ...obstaclesAmong('meta peers', peers),
    ...obstaclesAmong('nodes or proxies', runningVersions(context)),
  ];
  if (obstacles.length > 0) {
    throw conflict(
      `cannot raise the feature version to ${FEATURE_VERSION}: ${obstacles.join('; ')}`,
      'Upgrade and start them, or remove them from the cluster. Then try again.',
    );
  }
  const down = draft
    .readAll(METADATA_KEYS.nodes, nodeRecordSchema)
    .flatMap(({ value }) => (value.state === 'down' ? [value.name] : []));
  if (down.length > 0) {
    warnings.push(
      `not checked, because they are down: ${few(down)}. Upgrade them before they start`,
    );
  }
  draft.put(
    METADATA_KEYS.settings,
    storedSettings({ ...settings, featureVersion: FEATURE_VERSION }),
  );
  draft.event({
    operation: 'upgrade.finalize',
    subject: `cluster ${settings.id}`,
    message: `feature version raised from ${previousFeatureVersion} to ${FEATURE_VERSION}`,
  });
  return answer;
}

/** For `status`. The meta peers are only asked when the version is to be raised. */
export function upgradeWarnings(context: Reading): string[] {
  const { settings, featureVersion } = context.fleet.state;
  const older = [...runningVersions(context)].flatMap(([name, version = Infinity]) =>
    version < featureVersion ? name : [],
  );
  // They were down or cut off when the version was raised.
  if (older.length > 0) {
    return [
      `the release of ${few(older)} does not support the cluster's feature version ${featureVersion}. Upgrade it`,
    ];
  }
  if (settings === undefined || featureVersion >= FEATURE_VERSION) return [];
  if (obstaclesAmong('nodes', runningVersions(context)).length > 0) return [];
  return [
    `the cluster uses feature version ${featureVersion}, and all running nodes support ${FEATURE_VERSION}. ` +
      'Once you no longer need to downgrade, raise it with: cachectl upgrade finalize',
  ];
}

/** The feature versions of the nodes and proxies that are not down. */
function runningVersions({ draft, host }: Reading): FeatureVersions {
  const versions = new Map<string, number | undefined>();
  for (const { value: node } of draft.readAll(METADATA_KEYS.nodes, nodeRecordSchema)) {
    if (node.state === 'down') continue;
    const details = host.accountOf(node.id)?.details;
    versions.set(node.name, details && (details.featureVersion ?? FIRST_FEATURE_VERSION));
  }
  return versions;
}

function obstaclesAmong(kind: string, versions: FeatureVersions): string[] {
  const names = [...versions.keys()].toSorted();
  const old = names.filter((name) => (versions.get(name) ?? Infinity) < FEATURE_VERSION);
  const unknown = names.filter((name) => versions.get(name) === undefined);
  return [
    ...(old.length === 0 ? [] : [`${kind} that run an older release: ${few(old)}`]),
    ...(unknown.length === 0 ? [] : [`${kind} that have not reported a version: ${few(unknown)}`]),
  ];
}

/**
 * Runs several processes as one node. They start and stop together, and one that dies is restarted.
 * This process only supervises them.
 */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { CachectlError } from '../../model/errors.ts';
import type { Address } from '../../base/runtime/index.ts';
import { createLog } from '../../base/runtime/node/log.ts';
import { standalonePlans } from './standalone-plans.ts';
import { flagsFor } from './flags-for.ts';
import { address } from '../input/kinds.ts';
import type { PartPlan } from './local-part.ts';
import { directoryOfProcesses, openDataDirectory } from '../serve/data-directory.ts';
import { nodeSettings, type NodeSettingValues } from '../serve/node-settings.ts';
import { warmRestartOf } from '../serve/node-options.ts';
import { OwnCluster } from './own-cluster.ts';
import { makeOwnDirectory } from './own-directory.ts';
import { ProcessGroup } from './process-group.ts';
import { processPlans, refuseBadPorts } from './process-plans.ts';
import { environmentName, type Setting, type Settings } from '../input/settings.ts';
import { untilServerStopped } from '../serve/until-stopped.ts';

/** Clears the settings in the environment; each child gets those that apply to it as flags. */
const UNSET = Object.fromEntries(
  Object.entries<Setting<unknown>>(nodeSettings).flatMap(([name, { secret }]) =>
    secret === true ? [] : [[environmentName(name), '']],
  ),
);
/** The time that a node may need to hand off its shards. */
const STOP_MS = 60_000;
/** A save takes as long as the disk needs. Any shorter limit is left to the service manager. */
const SAVE_MS = 3_600_000;

/** @throws {CachectlError} if a process cannot start (all are then stopped), or cannot save */
export async function serveTogether(given: NodeSettingValues, processes: number): Promise<void> {
  const format = given['log-format'] ?? (process.stderr.isTTY ? 'text' : 'json');
  const level = given['log-level'] ?? nodeSettings['log-level'].default;
  const log = createLog({ level, format });
  const listen = given.listen ?? given['tls-listen'] ?? nodeSettings.listen.default;
  const isTlsOnly = given.listen === undefined && given['tls-listen'] !== undefined;
  const values: NodeSettingValues = {
    ...given,
    ...(isTlsOnly ? {} : { listen }),
    'log-format': format,
  };
  refuseBadPorts({ ...values, listen }, processes);
  const { 'data-dir': dataDirectory } = values;
  const warmRestart = warmRestartOf(values);
  const warning = dataDirectory && (await openDataDirectory(dataDirectory, processes, warmRestart));
  if (warning) log.write('warn', warning);
  const kept = warmRestart && dataDirectory ? directoryOfProcesses(dataDirectory) : undefined;
  const directory = kept ?? makeOwnDirectory('node');
  const token = randomBytes(24).toString('base64url');
  const { policy = nodeSettings.policy.default } = values;
  const hasOwnCluster = kept && values.meta === undefined;
  const own = hasOwnCluster ? new OwnCluster({ listen, processes, token, policy, log }) : undefined;
  try {
    const stages =
      values.meta === undefined
        ? standalonePlans({ ...values, listen }, processes, directory, token)
        : [processPlans(values, processes).map(planOf)];
    const secrets = secretsOf(values);
    const group = new ProcessGroup(
      stages.map((plans) =>
        plans.map((plan) => ({
          ...plan,
          environment: { ...UNSET, ...secrets, ...plan.environment },
          stopMs: kept && plan.role === 'node' ? SAVE_MS : STOP_MS,
        })),
      ),
      log,
    );
    const stopped = untilServerStopped();
    // SIGHUP reloads the certificates.
    process.on('SIGHUP', () => group.signal('SIGHUP'));
    await group.start(own);
    await Promise.race([own?.untilServing(), stopped, group.dismissed]);
    process.stdout.write(`${servingMessage(values, listen, processes)}\n`);
    const isSaveWanted = (await Promise.race([stopped, group.dismissed])) ?? true;
    log.write('info', 'stopping', { processes });
    await group.stop();
    if (kept && !isSaveWanted) rmSync(kept, { recursive: true, force: true });
    else if (kept && group.failedNodes.length > 0) {
      const message = `the data of ${group.failedNodes.join(', ')} was not saved: see the log`;
      throw new CachectlError('ERR_CACHECTL_DATA_DIR', message);
    }
    if (group.failedProxies.length > 0) {
      const message = `${group.failedProxies.join(', ')} did not stop cleanly: see the log`;
      throw new CachectlError('ERR_CACHECTL_FAILED', message);
    }
  } finally {
    if (!kept) rmSync(directory, { recursive: true, force: true });
  }
}

function servingMessage(
  { name, meta }: NodeSettingValues,
  listen: Address,
  processes: number,
): string {
  const first = address.format(listen);
  const place = meta === undefined ? first : `${first} to ${listen.port + processes - 1}`;
  return `node ${name ?? first} serves ${place}, with ${processes} processes`;
}

function planOf(values: NodeSettingValues): PartPlan {
  const { listen = nodeSettings.listen.default } = values;
  const place = address.format(listen);
  const args = ['node', 'start', ...flagsFor(nodeSettings, values)];
  return { name: values.name ?? place, role: 'node', address: place, http: '', args };
}

/** The secrets from a config file, as variables; the others are already in the environment. */
function secretsOf(values: NodeSettingValues): Record<string, string> {
  const settings: Settings = nodeSettings;
  return Object.fromEntries(
    Object.entries(values).flatMap(([name, value]) => {
      const variable = environmentName(name);
      const isThere = process.env[variable] ?? process.env[`${variable}_FILE`];
      const isSecret = settings[name].secret === true && typeof value === 'string';
      return isSecret && !isThere ? [[variable, value]] : [];
    }),
  );
}

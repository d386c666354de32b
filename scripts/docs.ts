/** `npm run docs` generates the reference pages from the program's own tables. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatted } from './formatted.ts';
import { manifestJsonSchema } from '../src/tools/manifest/index.ts';
import { serviceFileJsonSchema } from '../src/sim/scenarios/service/index.ts';
import { adminApiPage } from './docs/admin-api.ts';
import { commandsPage } from './docs/commands.ts';
import { differencesPage } from './docs/differences.ts';
import { errorsPage } from './docs/errors.ts';
import { metricsPage } from './docs/metrics.ts';
import { prometheusRule } from './docs/prometheus-rule.ts';
import { redisCommandsPage } from './docs/redis-commands.ts';
import { scenariosPage } from './docs/scenarios.ts';
import { sdkReadsPage } from './docs/sdk-reads.ts';
import { sdkWritesPage } from './docs/sdk-writes.ts';
import { sdkPage } from './docs/sdk.ts';
import { settingsPage } from './docs/settings.ts';
import { tenantsPage } from './docs/tenants.ts';

const root = join(import.meta.dirname, '..');

/** Pages by their path in the repository. */
export async function generatedPages(): Promise<ReadonlyMap<string, string>> {
  const pages = [
    ['docs/admin-api.md', adminApiPage()],
    ['docs/commands.md', await commandsPage()],
    ['docs/differences.md', differencesPage()],
    ['docs/errors.md', errorsPage()],
    ['docs/metrics.md', metricsPage()],
    ['docs/redis-commands.md', redisCommandsPage()],
    ['docs/scenarios.md', scenariosPage()],
    ['docs/sdk-reads.md', sdkReadsPage()],
    ['docs/sdk-writes.md', sdkWritesPage()],
    ['docs/sdk.md', sdkPage()],
    ['docs/settings.md', settingsPage()],
    ['docs/tenants.md', tenantsPage()],
    ['deploy/kubernetes/components/monitoring/rules.yaml', prometheusRule()],
    ['deploy/manifest.schema.json', JSON.stringify(manifestJsonSchema())],
    ['scenarios/scenario.schema.json', JSON.stringify(serviceFileJsonSchema())],
  ] as const;
  return new Map(pages.map(([path, text]) => [path, formatted(path, text)]));
}

if (import.meta.main) {
  for (const [path, text] of await generatedPages()) writeFileSync(join(root, path), text);
}

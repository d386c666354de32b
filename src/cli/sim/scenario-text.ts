/** Reads a scenario file from disk, with the manifest that it names. */
import { dirname, isAbsolute, join } from 'node:path';
import { stringify } from 'yaml';
import { CachectlError } from '../../model/index.ts';
import { applyManifest, manifestPathOf } from '../../sim/scenarios/capture/index.ts';
import { readText } from '../../sim/host/index.ts';
import { isRecord, Source } from '../../sim/scenarios/scenario-source.ts';
import { readManifest } from '../setup/manifest-files.ts';
import { orUsageError } from './usage-error.ts';

/**
 * @param manifests paths to use instead of the one in the file
 * @returns the text of a scenario that names no manifest
 * @throws {CachectlError}
 */
export async function readScenarioText(
  file: string,
  warn: (message: string) => void,
  manifests?: readonly string[],
): Promise<string> {
  const text = orUsageError(() => withoutEnvelope(readText(file), file));
  const source = orUsageError(() => new Source(text, file));
  const named = orUsageError(() => manifestPathOf(source));
  const paths =
    manifests ??
    (named === undefined ? [] : [isAbsolute(named) ? named : join(dirname(file), named)]);
  if (paths.length === 0) return text;
  const manifest = await readManifest(paths).catch((error: unknown) => {
    if (!(error instanceof CachectlError)) throw error;
    const hint = 'See docs/manifests.md. The path in a scenario is relative to the scenario.';
    throw new CachectlError(error.code, error.message, { hint });
  });
  const { raw, warnings } = orUsageError(() => applyManifest(source, manifest));
  for (const warning of warnings) warn(warning);
  return stringify(raw);
}

/** `sim capture -o json` and `-o yaml` print the scenario inside the CLI's envelope. */
function withoutEnvelope(text: string, file: string): string {
  const { kind, data } = new Source(text, file).root();
  return kind === 'Scenario' && isRecord(data) ? stringify(data) : text;
}

/** Converts settings to flags for a child process. Secrets are omitted. */
import type { Settings } from '../input/settings.ts';

/** @param except names to omit, in addition to those that are not in `settings` */
export function flagsFor(
  settings: Settings,
  values: Readonly<Record<string, unknown>>,
  except: ReadonlySet<string> = new Set(),
): string[] {
  return Object.entries(values).flatMap(([name, value]) => {
    const setting = Object.hasOwn(settings, name) ? settings[name] : undefined;
    if (setting === undefined || setting.secret === true || value === undefined) return [];
    if (except.has(name)) return [];
    if (setting.isSwitch === true) return [value === true ? `--${name}` : `--no-${name}`];
    return [`--${name}=${setting.kind.format(value)}`];
  });
}

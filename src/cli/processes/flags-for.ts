/** Values of settings as flags, for another process of the same program. Secrets have none. */
import type { Settings } from '../input/settings.ts';

/** @param except names that are left out, as are those that `settings` does not have */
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

/**
 * valkey-glide, whose native core is published on npm for only some platforms. On others this
 * prints a notice and returns undefined, or throws under `CI=true`.
 */
import type * as Glide from '@valkey/valkey-glide';
import { reportMissing } from './missing.ts';

async function load(): Promise<typeof Glide | undefined> {
  try {
    return await import('@valkey/valkey-glide');
  } catch (error) {
    reportMissing('valkey-glide', `no binary for this platform: ${String(error)}`);
    return undefined;
  }
}

export const glideOrNothing = await load();

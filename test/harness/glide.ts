/**
 * valkey-glide, whose native core is published on npm for only some platforms. On others this
 * prints a notice and returns undefined, or throws under `CI=true`.
 */
import type * as Glide from '@valkey/valkey-glide';

async function load(): Promise<typeof Glide | undefined> {
  try {
    return await import('@valkey/valkey-glide');
  } catch (error) {
    if (process.env['CI'] === 'true') throw error;
    process.stderr.write('valkey-glide has no binary here: tests with it are passed over\n');
    return undefined;
  }
}

export const glideOrNothing = await load();

/**
 * valkey-glide, whose core is a binary that npm has for some platforms. Undefined elsewhere, after
 * saying so; under `CI=true` that is a failure.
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

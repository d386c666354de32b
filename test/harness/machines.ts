/** Processes that run from the folders of `init`, on loopback addresses. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { z } from 'zod';
import { startCachectl, type Started } from './cachectl.ts';

/** The ports are fixed, so each run has addresses of its own. */
export const ownHost = (last: number): string =>
  `127.${1 + ((process.pid >> 8) % 250)}.${process.pid % 256}.${last}`;

export function startFrom(folder: string, role: 'meta' | 'node', host: string): Started {
  const files = {
    ...{ 'tls-cert': `${host}.crt`, 'tls-key': `${host}.key`, 'tls-ca': 'ca.crt' },
    ...{ config: `${role}.yaml`, ...(role === 'meta' && { 'data-dir': 'data' }) },
  };
  const flags = Object.entries(files).map(([flag, name]) => `--${flag}=${join(folder, name)}`);
  const tokens = parseEnv(readFileSync(join(folder, `${role}.env`), 'utf8'));
  return startCachectl([role, 'start', ...flags], z.record(z.string(), z.string()).parse(tokens));
}

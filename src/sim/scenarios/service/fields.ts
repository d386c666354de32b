/** Fields shared by several sections of a scenario. */
import { z } from 'zod';
import { duration, share } from './kinds.ts';

export const about = <T extends z.ZodType>(schema: T, description: string): T =>
  schema.meta({ description });

export const name = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,15}$/, 'a name is a to z, 0 to 9 and -, at most 16');

/** Process selectors, such as `n1`, `m1`, `x1`, `leader` (the meta leader) or `zone:a`. */
const WHO =
  "a node such as 'n1', a meta peer such as 'm1', a proxy such as 'x1', 'leader', 'primary of KEY', 'nodes', 'peers', " +
  "'proxies', an instance such as 'i1', 'instances', 'zone:NAME', 'machine:NAME', 'traffic:GROUP', 'producers:QUEUE' or 'workers:QUEUE'";
const who = z
  .string()
  .regex(
    /^(?:[mnxi][1-9]\d?|leader|primary of .+|nodes|peers|proxies|instances|(?:zone|machine|traffic|producers|workers):[a-z0-9][a-z0-9_-]{0,62})$/,
    `must be ${WHO}`,
  );
export const whom = z.union([who, z.array(who).min(1)], {
  error: `must be ${WHO}, or a list of them`,
});
export const node = z.string().regex(/^n[1-9]\d?$/, "must be a node such as 'n1'");

export const originState = {
  latency: about(duration, 'How long a load takes.'),
  capacity: about(
    z.int().min(1).max(100_000),
    'Maximum concurrent loads. Further loads are queued.',
  ),
  failures: about(share, 'Fraction of loads that fail.'),
};

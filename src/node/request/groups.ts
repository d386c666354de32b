/** The families of commands. */
export const COMMAND_GROUPS = [
  'string',
  'generic',
  'bitmap',
  'connection',
  'server',
  'cluster',
  'lease',
  'transactions',
  'pubsub',
  'scripting',
  'hash',
  'set',
  'sorted-set',
  'list',
  'stream',
  'hyperloglog',
  'geo',
] as const;
export type CommandGroup = (typeof COMMAND_GROUPS)[number];

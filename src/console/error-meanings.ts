/** The meaning of each error code, the first word of an error reply. */
const MEANINGS: Readonly<Record<string, string>> = {
  ERR: 'invalid command or argument',
  WRONGTYPE: 'wrong value type for the command',
  OOM: 'out of memory, and nothing can be evicted',
  QUOTA: 'tenant quota exceeded',
  MOVED: 'redirect: another node owns the key',
  CROSSSLOT: 'keys of different slots in one command',
  TRYAGAIN: 'a shard was being moved',
  CLUSTERDOWN: 'no node served the shard',
  READONLY: 'a write to a replica',
  NOREPLICAS: 'too few replicas for a write',
  LOADING: 'the node was still starting',
  NOAUTH: 'not logged in',
  WRONGPASS: 'wrong user name or secret',
  NOPERM: 'permission denied',
  DENIED: 'remote connection to a tenant without a secret',
  NOSCRIPT: 'script not cached: clients send it again',
  EXECABORT: 'a transaction with an invalid command',
  BUSYKEY: 'the key to restore already exists',
  other: 'custom errors from scripts',
};

export const errorMeaning = (code: string): string => MEANINGS[code] ?? '';

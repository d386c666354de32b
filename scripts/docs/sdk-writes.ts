import { BEHIND_DEFAULTS, type BehindOptions } from '../../src/sdk/index.ts';

/** Every option, since the compiler asks for all of them. */
const MEANINGS: Readonly<Record<keyof BehindOptions<unknown>, string>> = {
  queueMax:
    'The most keys that may wait. One more write is refused with `ERR_CACHECTL_OVERLOADED`.',
  batchMax: 'The most writes that one call of `save` gets.',
  every: 'How long to collect writes before saving, in milliseconds or as `"1s"`.',
  attemptsMax:
    'Attempts before a write is given up. With a journal, it never is, unless you set this.',
  journal: 'A directory on disk. Writes resolve once they are in it.',
  onGivenUp: 'Called with the writes that were given up, and the last error.',
};

export function sdkWritesPage(): string {
  const defaults = new Map<string, unknown>(Object.entries(BEHIND_DEFAULTS));
  const rows = Object.entries(MEANINGS).map(([name, meaning]) => {
    const value = defaults.get(name);
    return `| \`${name}\` | ${value === undefined ? '' : `\`${JSON.stringify(value)}\``} | ${meaning} |`;
  });
  return `<!-- Made by \`npm run docs\` from src/sdk and scripts/docs/sdk-writes.ts. -->

# Writes to a source, with the cache in between

\`\`\`ts
const users = cache.store<User>({
  name: 'users', // the cache calls this one users:7
  load: (id) => db.user(id),
  save: (writes) => db.saveUsers(writes), // [[key, value], …]; undefined for one that is deleted
  ttl: '10m',
  write: 'through',
});

await users.set('7', { name: 'Ada' });
await users.get('7');
await users.delete('7');
\`\`\`

Give each store a \`name\`, or make it with \`namespace('shop').store({ … })\`. Stores without a name share their keys: one that has \`7\` answers with what the other has stored there.

A store reads [through to its source](sdk-reads.md) and takes the options of that. \`getMany(keys)\` reads many keys; with \`loadMany: async (keys) => new Map(…)\` among the options, what the cache lacks is one load. \`write\` says how it writes:

| \`write\` | a write resolves once | and the cache then |
|---|---|---|
| \`'aside'\`, the default | the source has it | has nothing of the key, which is loaded when it is next read |
| \`'through'\` | the source has it | has the value, or nothing where another client has written the key at the same time |
| \`'behind'\` | the cache has it | has the value; the source gets it soon, in batches, the last one of each key |

A write rejects with what \`save\` throws. It also rejects if the cache cannot be told, with \`details.isSaved\` in the error. Then the source has the value, so do not write again. Other readers may see the old value until the client, which keeps trying, has deleted the key.

## Write-behind

Any process may write a key. If several do, the source ends up with the write that came last to the cache, even if another is saved late. The cache keeps the last write of each key for 10 minutes beside its value, so allow for twice the memory. An older write may win only if a node fails before its replica has the last one. \`cachectl tenant update default --ack replica\` rules that out.

| option of \`behind\` | default | meaning |
|---|---|---|
${rows.join('\n')}

What fails is tried again after a pause that doubles, up to 30 seconds. If the source takes other writes, but not this one, the write is set aside so that it does not hold up the rest: \`refused\` names its key, and it is tried again now and then. \`waiting\` tells how many writes wait, \`givenUp\` how many the source never got; \`stats()\` of the client has both for all stores. \`flush()\` resolves when each write that waits is saved, refused or given up. \`close()\` of the client saves the rest within 10 seconds.

Until a write is saved, another process that does not find the key in the cache, as after a deletion, reads the old value from the source. Once it is saved, such a value goes. If a process is killed while the cache is away, others may read an old value until its \`ttl\` ends.

Without a journal, writes that wait are in this process' memory alone: a process that is killed loses them. With \`journal: '/var/lib/shop/writes'\` a write resolves once it is on disk, also while the cache is away. What a process leaves behind, killed or closed, is saved as soon as a store with that journal is made again, and reads see it at once; the last batch may be saved twice. One process at a time has a journal: \`await store.ready()\` when your service starts, and it rejects if another process still has it. A write that the journal does not take rejects and says why, and the next one tries again. A journal that cannot be opened at the start is tried again every few seconds. It needs Node 22.13 or newer, and Node's permission model forbids it.

`;
}

import { DIFFERENCES } from '../../test/differential/differences.ts';

export function differencesPage(): string {
  const rows = DIFFERENCES.map(({ commands, redis, ours, reason, example }) => {
    const names = commands.map((name) => `\`${name.toUpperCase().replace('|', ' ')}\``);
    const cells = [names.join(', '), redis, ours, reason, example.map(requestText).join('<br>')];
    return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  });
  return `<!-- Made by \`npm run docs\` from test/differential/differences.ts. -->

# Differences from Redis

Commands answer as in Redis 7.2, down to the text of errors. A test sends random requests to a node and to a real \`redis-server\` 7.0.15, and compares the replies byte by byte. It allows only the differences in this table. It also runs each example, and fails if the difference is gone.

| command | Redis 7.0.15 | this node | why | example |
|---|---|---|---|---|
${rows.join('\n')}

Some replies have no single right value. The test lets \`TTL\` and the like differ by two seconds, and \`KEYS\` and a full \`SCAN\` in their order. Of \`RANDOMKEY\` and \`MEMORY USAGE\` it compares only whether there is a key.

## What is missing

- Geographic indexes (\`GEOADD\`), HyperLogLogs (\`PFADD\`) and functions (\`FCALL\`). [Libraries](libraries.md) shows who needs them. \`RESTORE\` names the type of a value that it cannot take.
- \`MIGRATE\`. Other servers can migrate values to a node.
- \`ACL SETUSER\`, \`DELUSER\`, \`LOAD\` and \`SAVE\`. [Users](security.md#users) are kept for all nodes: \`cachectl user\` makes them.
- Masters that are chosen by hand: \`REPLICAOF\` takes \`NO ONE\` only. Use [\`cachectl failover\`](commands.md).
- Of \`DEBUG\` everything but \`SLEEP\`.
- Keys of more than 64 KiB. Values can have 64 MiB by default. \`proto-max-bulk-len\` raises that to 512 MiB, and in a cluster to 256 MiB.
- A node without a limit: \`maxmemory 0\` is refused, and so is less than the node needs by itself.
- \`IDLETIME\` and \`FREQ\` of \`RESTORE\`: they are checked, but have no effect.
- More than 1,000 entries of a stream in one reply to \`XREADGROUP\`: the next call goes on.
- Keyspace events for new keys and for misses (classes \`n\` and \`m\`).
- In \`MONITOR\`, the rest of arguments of more than 16 KiB.
- Fields of \`INFO\` about things that a node does not have, such as modules or an allocator.

## Scripts

Lua scripts give what they give in Redis, to the words of their errors. These are different:

- A script that takes more processor time than \`script-timeout\` (500 ms) is ended with an error. Redis lets it go on, and answers \`BUSY\` to everybody else. So \`lua-time-limit\` and \`busy-reply-threshold\`, which say from when on, can be read but not set. What it has written by then stays, as after any error. A read that takes many steps, such as \`KEYS\` or \`LCS\`, is broken off. A command that writes is finished first.
- Scripts may use \`script-memory\` (64 MB for each tenant).
- In a cluster a script cannot flush.
- \`pairs\` shows nothing of \`_G\` and of libraries such as \`string\`.

## Redis' own tests

The tests of Redis 7.2.6 pass at a node, but for those that need what this page names, and these:

- \`KEYS\` matches a pattern with thousands of \`*\`. Redis gives up, and finds nothing.
- \`SLOWLOG\` has no entry for a command that has waited, such as \`BLPOP\`.
- \`rdb_changes_since_last_save\` counts \`LMOVE\` and \`BLMOVE\` as two changes.
- A client that tracks keys hears of what its \`BLMOVE\` has changed before the reply, if the command has waited.
- \`OBJECT ENCODING\` of a full \`listpack\` stays so after \`LSET\`.
- There is no \`CLUSTER RESET\`, no \`list-compress-depth\` but 0, and no \`min-replicas-to-write\`: tenants have \`--ack\`.

A test that fails may leave a setting or a waiting client behind, and then others of its unit fail that pass alone.
`;
}

function requestText(request: readonly string[]): string {
  const words = request.map((word) =>
    /^[\w.:-]+$/.test(word)
      ? word
      : JSON.stringify(word).replaceAll(String.raw`\u0000`, String.raw`\0`),
  );
  return `\`${words.join(' ')}\``;
}

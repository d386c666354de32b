/** What a node does when it is started from a `redis.conf`. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { nodeOptions, SimWorld } from '../../../test/harness/simulated/world.ts';
import type { NodeSettingValues } from '../serve/node-settings.ts';
import { nodeOptionsOf } from '../serve/node-options.ts';
import { pointToEquivalents } from './server-flags.ts';
import { translateRedisConf } from './translate.ts';
import { suiteDirectory } from '../../../test/harness/directories.ts';

const MIB = 1024 ** 2;
const root = suiteDirectory();

type Files = Readonly<Record<string, string | Buffer>>;

/** `DIR` in a text stands for the directory of the files. */
function translate(text: string | Buffer, others: Files = {}, given: NodeSettingValues = {}) {
  const directory = mkdtempSync(join(root, 'case-'));
  for (const [name, content] of Object.entries({ 'redis.conf': text, ...others })) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(
      path,
      typeof content === 'string' ? content.replaceAll(/\bDIR\b/g, directory) : content,
    );
  }
  const conf = translateRedisConf(join(directory, 'redis.conf'), given, 1024 * MIB);
  return { ...conf, directory, options: conf.complete(nodeOptionsOf(conf.values)) };
}

/** Starts a simulated node, and returns a function that connects a client from another machine. */
function start(text: string, others: Files = {}) {
  const { options } = translate(`maxmemory 16mb\n${text}`, others);
  const world = new SimWorld();
  const { listen } = nodeOptions('node');
  world.spawn('node', (runtime) =>
    world.runNode('node', runtime, { ...options, listen, alsoListens: [] }),
  );
  return () => {
    const ask = world.connect('node').asker(1500);
    return (line: string) => ask(...line.split(' ').map((word) => word.replaceAll('·', ' ')));
  };
}

describe('syntax', () => {
  const text =
    '# é\nmaxmemory 1gb\n\tmaxmemory  100m \nbind 127.0.0.1 -::1\nappendonly yes\nappendonly no\ntimeout "30"';
  test.each([
    ['UTF-8', text],
    ['CRLF', text.replaceAll('\n', '\r\n')],
    ['CR', text.replaceAll('\n', '\r')],
    ['a BOM', `\uFEFF${text.slice(4)}`],
    ['upper case', text.toUpperCase()],
    ['Latin-1', Buffer.from(text, 'latin1')],
    ['UTF-16', Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ])('%s', (_, content) => {
    expect(translate(content).options).toMatchObject({
      listen: { host: '127.0.0.1', port: 6379 },
      alsoListens: [{ host: '::1', port: 6379, isOptional: true }],
      settings: { memoryBytes: 100_000_000, idleTimeoutMs: 30_000, policy: 'noeviction' },
    });
  });

  test('includes apply in place and in order, relative to dir', () => {
    const { values, directory } = translate(
      'port 1\ndir DIR\ninclude conf.d/*.conf\ninclude none/*\ninclude b\ninclude b\ndatabases 3\nunixsocket s',
      { 'conf.d/20.conf': 'port 20\ndatabases 2', 'conf.d/10.conf': 'port 10\ntimeout 1', b: '' },
    );
    expect(values).toMatchObject({ listen: { port: 20 }, databases: 3, 'idle-timeout': 1000 });
    expect(values['unix-socket']).toBe(join(directory, 's'));
  });

  test('a pattern without a match, and a comment with a carriage return, are warned of', () => {
    const { values, warnings } = translate('maxmemory 64mb\nsave ""\n# a\rport 1\ninclude DIR/*.x');
    expect(values).toMatchObject({ listen: { port: 6379 } });
    expect(warnings).toEqual([
      expect.stringMatching(/:3: a carriage return/),
      expect.stringMatching(/:4: include: no file matches/),
    ]);
  });

  test('a missing dir on which no include depends is only a warning', () => {
    const { warnings } = translate('maxmemory 64mb\nsave ""\ndir DIR/absent');
    expect(warnings).toEqual([expect.stringMatching(/:3: dir: ENOENT.*Redis would not start/)]);
  });

  test('the advice for a maxmemory beyond one process is a command that is accepted', () => {
    expect(translate('maxmemory 40gb\nsave ""').warnings).toContainEqual(
      expect.stringContaining('--processes 3 (without --redis-conf)'),
    );
  });

  test('directives without an effect are listed once', () => {
    const { warnings } = translate('maxmemory 64mb\nsave ""\nhz 5\nhz 6\ntls-ciphers HIGH');
    expect(warnings).toEqual([expect.stringMatching(/no effect: hz, tls-ciphers$/)]);
    expect(translate('maxmemory 64mb\nsave ""\nsave 60 1').warnings).toEqual([
      expect.stringMatching(/redis\.conf:3: save: .*--warm-restart/),
    ]);
  });

  test('slow log and encoding limits keep their exact values', () => {
    const ask = start(
      'protected-mode no\nslowlog-log-slower-than 1001\nhash-max-ziplist-value 1kb',
    )();
    expect(ask('CONFIG GET slowlog-log-slower-than')).toContain('\n1001\r');
    expect(ask('CONFIG GET hash-max-listpack-value')).toContain('\n1024\r');
  });
});

const TLS = 'tls-port 1\ntls-cert-file c\ntls-key-file k\n';

test.each([
  ['appendonly YES', /:1: appendonly: .*--warm-restart/],
  ['\nslaveof 10.0.0.1 6379', /:2: slaveof: .*import --live/],
  ['loadmodule a.so\ncluster-enabled yes', /:1: loadmodule: [^]*/],
  ['min-slaves-to-write 1', /:1: .*--ack replica/],
  ['requirepas hunter2', /:1: requirepas: unknown directive/],
  ['requirepass=hunter2', /:1: requirepass…: unknown directive/],
  ['requirepass hunter2 # mine', /:1: requirepass: expected one argument/],
  ['requirepass "hunter2', /:1: unbalanced quotes/],
  ['requirepass "hunter2\\xff"', /:1: .*UTF-8/],
  ['requirepass hunter2\nuser default on nopass +@all', /:1: requirepass: .*nopass/],
  ['user a on >hunter2 -@dangerus', /:1: user: .*unknown category/],
  ['user a on "~a +@all"', /:1: user: a quoted rule/],
  ['user a on\nuser a off', /:2: user: 'a' is already defined/],
  ['aclfile DIR/absent', /:1: aclfile: ENOENT/],
  ['rename-command FLUSHAL ""', /:1: rename-command: there is no command/],
  ['rename-command GET set', /:1: rename-command: another command/],
  ['bind 127.0.0.1 # local', /:1: bind: expected/],
  ['protected-mode maybe\nprotected-mode no', /:1: protected-mode: expected/],
  ['port 0', /:1: port: there is no address/],
  ['unixsocketperm 800', /:1: unixsocketperm: expected/],
  [TLS, /:1: tls-port: .*tls-ca-cert-file/],
  [`${TLS}tls-auth-clients no\ntls-protocols TLSv1.3`, /:5: tls-protocols: .*--tls-min-v1.3/],
  ['dir DIR/absent\ninclude *.conf', /:2: include: .*absent is not a directory/],
  ['dir DIR/redis.conf\ninclude *.conf', /:2: include: .*redis.conf is not a directory/],
  ['include DIR/absent', /:1: include: ENOENT/],
  ['include DIR/*.conf', /:1: include: the includes form a cycle/],
])('refuses %j with its line, and shows no password', (text, problem) => {
  expect(() => translate(text)).toThrow(problem);
  expect(() => translate(text)).not.toThrow('hunter2');
});

describe('addresses', () => {
  test('without a TCP port, only the socket is open', () => {
    for (const closed of ['port 0', 'bind ""']) {
      const { options } = translate(`${closed}\nunixsocket /run/r.sock\nunixsocketperm 770`);
      expect(options).toMatchObject({
        listen: { host: '/run/r.sock', mode: 0o770 },
        alsoListens: [],
      });
    }
  });

  test('a TLS port requires client certificates, and port 0 leaves no plaintext', () => {
    const { options, values } = translate(`port 0\nbind ::* 10.0.0.1\n${TLS}tls-ca-cert-file a`);
    expect(values['tls-auth-clients']).toBe('yes');
    expect(options).toMatchObject({
      listen: { host: '::', port: 1, isIpv6Only: true },
      isTlsOnly: true,
      alsoListens: [{ host: '10.0.0.1', port: 1, isSecure: true }],
    });
  });

  test("--listen replaces all the file's addresses", () => {
    const listen = { host: '127.0.0.1', port: 7 };
    expect(translate('', {}, { listen }).options).toMatchObject({ listen, alsoListens: [] });
  });
});

describe('access', () => {
  test('protected mode refuses remote clients unless there is a password', () => {
    expect(start('')()('PING')).toMatch(/^-DENIED .*closed$/s);
    expect(start('protected-mode no')()('PING')).toBe('+PONG\r\n');
    const ask = start(String.raw`requirepass "two w\xc3\xb6rds"`)();
    expect(ask('PING')).toMatch(/^-NOAUTH/);
    expect(ask('AUTH two·wörds')).toBe('+OK\r\n');
  });

  const users =
    'user default off\nuser app on >one ~app:* +@all -@admin\nuser gone off nopass\nuser root on >two ~* +@all';
  test.each([
    ['user directives', users],
    ['an aclfile', 'aclfile DIR/users.acl'],
  ])('%s', (_, text) => {
    const connect = start(text, { 'users.acl': users });
    const [app, admin] = [connect(), connect()];
    expect(app('GET app:1')).toMatch(/^-NOAUTH/);
    for (const login of ['default x', 'gone x', 'app two', 'nobody one']) {
      expect(connect()(`AUTH ${login}`)).toMatch(/^-WRONGPASS/);
    }
    expect([app('AUTH app one'), app('SET app:1 v'), admin('AUTH root two')]).toEqual(
      Array(3).fill('+OK\r\n'),
    );
    expect(app('ACL WHOAMI')).toBe('$3\r\napp\r\n');
    for (const denied of ['GET other', 'CONFIG GET *', 'PUBLISH c m'])
      expect(app(denied)).toMatch(/^-NOPERM/);
    expect(app("EVAL return·redis.call('GET','other') 0")).toContain('No permissions');
    expect(admin('ACL LOG')).toContain('\r\nother\r\n');
    expect(admin('ACL LIST')).toMatch(/user default off .*user app on #/s);
    expect(admin('CLIENT KILL USER app')).toBe(':1\r\n');
    expect([admin('RESET'), admin('GET other')]).toEqual([
      '+RESET\r\n',
      expect.stringMatching(/^-NOAUTH/),
    ]);
  });

  test('the rules of default apply without a login, and after RESET', () => {
    const ask = start(
      'protected-mode no\nuser default on nopass ~* +get\nuser a on ">b c" ~* +@all',
    )();
    expect([ask('GET k'), ask('SET k v')]).toEqual(['$-1\r\n', expect.stringMatching(/^-NOPERM/)]);
    expect([ask('AUTH a b·c'), ask('SET k v')]).toEqual(['+OK\r\n', '+OK\r\n']);
    ask('RESET');
    expect(ask('SET k v')).toMatch(/^-NOPERM/);
  });

  test('renamed commands answer only to their new names, also in scripts and transactions', () => {
    const renames = ['FLUSHALL ""', 'SYNC ""', 'GET x', 'X Fetch-It', 'ECHO get'];
    const ask = start(
      `protected-mode no\n${renames.map((it) => `rename-command ${it}`).join('\n')}`,
    )();
    expect([ask('SET k v'), ask('FETCH-IT k'), ask('GET k')]).toEqual([
      '+OK\r\n',
      '$1\r\nv\r\n',
      '$1\r\nk\r\n',
    ]);
    expect(ask("EVAL return·redis.call('flushall') 0")).toContain('Unknown Redis command');
    ask('MULTI');
    for (const gone of ['flushall', 'x k', 'ECHO k'])
      expect(ask(gone)).toMatch(/^-ERR unknown command/);
  });
});

test("redis-server's arguments get pointers, without their values", () => {
  const argv = ['--port', '1', '--maxmemory=1gb', '--requirepass', 'hunter2', '--databases', '1'];
  const point = () => pointToEquivalents(argv, ['databases']);
  expect(point).toThrow(/--listen.*\n.*--memory\n.*CACHECTL_SECRET[^\n]*$/);
  expect(point).not.toThrow('hunter2');
  expect(() => pointToEquivalents(['--memroy', '1'], [])).not.toThrow();
});

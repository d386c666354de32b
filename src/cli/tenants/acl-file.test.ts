import { expect, it } from 'vitest';
import { readAclFile } from './acl-file.ts';

const DIGEST = 'a'.repeat(64);

it('parses users in the ACL file and ACL LIST formats', () => {
  const rules = `on #${DIGEST} ~sess:* resetchannels -@all +@read`;
  const file = `# of the old server\r\n\r\nuser reports ${rules}\r\n  USER  jobs\toff\r\n`;
  expect(readAclFile(file)).toEqual({
    users: [
      { line: 3, name: 'reports', rules, hasSecret: true },
      { line: 4, name: 'jobs', rules: 'off', hasSecret: false },
    ],
    problems: [],
  });
  const shown = `1) "user reports ${rules}"\n2) "user odd on nopass ~a\\"b +get"\n`;
  expect(readAclFile(shown).users.map(({ rules: found }) => found)).toEqual([
    rules,
    'on nopass ~a"b +get',
  ]);
});

it('reports the line and the rule of every invalid entry', () => {
  const file = [
    'user a +get wonder',
    'requirepass x',
    'user b ~* ~b',
    'user c +get',
    'user c +set',
    'user d:e +get',
    'user f >secret #nonsense',
    `user g ${Array.from({ length: 9 }, (_, at) => `>${at}`).join(' ')}`,
    'user',
  ];
  expect(readAclFile(file.join('\n')).problems).toEqual([
    "line 1: user a: 'wonder' is not a valid rule",
    "line 2: expected 'user NAME' at the start",
    "line 3: user b: '~b' has no effect after ~*: put resetkeys before it",
    'line 5: user c: already defined in line 4',
    'line 6: user d:e: a user name must have up to 63 characters, without spaces, : or /',
    'line 7: user f: a password hash after # must be 64 lowercase hex digits',
    'line 8: user g: has 9 secrets, but the maximum is 8',
    "line 9: expected 'user NAME' at the start",
  ]);
});

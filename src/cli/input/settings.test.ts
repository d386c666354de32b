import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { CachectlError } from '../../model/index.ts';
import { address, choice, count, duration, size, word } from './kinds.ts';
import { settingsInFile } from './settings-file.ts';
import { readSettings, setting, type Settings, type Values } from './settings.ts';

const MB = 1024 * 1024;
const SETTINGS = {
  memory: setting(size({ min: MB }), 64 * MB, 'Memory.'),
  policy: setting(choice(['lru', 'lfu'] as const), 'lru', 'Policy.'),
  'idle-timeout': setting(duration({ max: 60_000 }), 0, 'Silence.'),
  'max-clients': setting(count({ min: 1, max: 9 }), 5, 'Clients.'),
  listen: setting(address, undefined, 'Address.'),
  secret: { ...setting(word('a word of letters', /^[a-z]+$/), undefined, 'Secret.'), secret: true },
};

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'cachectl-settings-'));
});
afterAll(() => {
  rmSync(directory, { recursive: true });
});

function fileOf(text: string): string {
  const path = join(directory, 'cache.yaml');
  writeFileSync(path, text);
  return path;
}

interface Given {
  readonly flags?: Readonly<Record<string, unknown>>;
  readonly environment?: Readonly<Record<string, string>>;
  /** The contents of the settings file. */
  readonly text?: string;
}

function read<S extends Settings>(
  settings: S,
  { flags = {}, environment = {}, text }: Given,
): Values<S> {
  const file = text === undefined ? new Map() : settingsInFile(fileOf(text), settings);
  return readSettings(settings, { flags, environment, file });
}

function refusal(given: Given): CachectlError {
  try {
    read(SETTINGS, given);
  } catch (error) {
    if (error instanceof CachectlError) return error;
    throw error;
  }
  throw new Error('nothing was refused');
}

test('flags override the environment, which overrides the file; unset values are omitted', () => {
  fc.assert(
    fc.property(fc.boolean(), fc.boolean(), fc.boolean(), (asFlag, asVariable, inFile) => {
      const values = read(SETTINGS, {
        flags: asFlag ? { memory: '3mb' } : {},
        environment: asVariable ? { CACHECTL_MEMORY: '2mb' } : {},
        text: inFile ? 'memory: 1mb' : '',
      });
      const winner = asFlag ? 3 : asVariable ? 2 : inFile ? 1 : undefined;
      expect(values).toEqual(winner === undefined ? {} : { memory: winner * MB });
    }),
  );
});

test('an all-digit secret keeps its leading zero', () => {
  const digits = { ...SETTINGS.secret, kind: word('digits', /^\d+$/) };
  expect(read({ secret: digits }, { text: 'secret: 0123' })).toEqual({ secret: '0123' });
});

test('every kind of setting can be read from a file', () => {
  const text = `# a node
memory: 1.5gb
policy: lfu
idle-timeout: 0
max-clients: 9
listen: "[::1]:7400"
secret: hunter`;
  expect(read(SETTINGS, { text })).toEqual({
    memory: 1536 * MB,
    policy: 'lfu',
    'idle-timeout': 0,
    'max-clients': 9,
    listen: { host: '::1', port: 7400 },
    secret: 'hunter',
  });
});

describe('a bad value is rejected with its name, the value and the allowed values', () => {
  test.each([
    [{ memory: '64 apples' }, /^--memory is '64 apples', which is not a size .*, at least 1mb$/],
    [{ memory: '1023kb' }, /^--memory is '1023kb', which is not a size .*, at least 1mb$/],
    [{ policy: 'fifo' }, /^--policy is 'fifo', which is not one of lru, lfu$/],
    [{ 'idle-timeout': '10' }, /^--idle-timeout is '10', which is not a duration .* at most 1m$/],
    [{ 'idle-timeout': '61s' }, /^--idle-timeout is '61s'/],
    [{ 'max-clients': '1.5' }, /^--max-clients is '1.5', .* from 1 to 9$/],
    [{ 'max-clients': '10' }, /^--max-clients is '10'/],
    [{ 'max-clients': '' }, /^--max-clients is ''/],
    [{ listen: '7400' }, /^--listen is '7400', which is not host:port/],
  ])('%j', (flags, message) => {
    const error = refusal({ flags });
    expect(error.message).toMatch(message);
    expect(error.code).toBe('ERR_CACHECTL_VALUE');
    expect(error.exitCode).toBe(2);
  });

  test('from the environment', () => {
    const { message } = refusal({ environment: { CACHECTL_MAX_CLIENTS: 'many' } });
    expect(message).toMatch(/^CACHECTL_MAX_CLIENTS is 'many'/);
  });

  test('from a file, with its line', () => {
    const text = 'policy: lru\n\nmax-clients: -1';
    expect(refusal({ text }).message).toMatch(/cache\.yaml:3: max-clients is '-1'/);
    expect(refusal({ text: 'policy:' }).message).toMatch(
      /cache\.yaml:1: policy is '', which is not/,
    );
  });

  test('but a secret is not echoed', () => {
    const { message } = refusal({ environment: { CACHECTL_SECRET: 's3cr3t' } });
    expect(message).toBe('CACHECTL_SECRET has a value that is not a word of letters');
  });

  test('even a misspelled setting in the file when the flag is valid', () => {
    const text = 'memroy: 5mb';
    expect(refusal({ flags: { memory: '2mb' }, text }).message).toContain('memroy');
  });
});

test('Kubernetes Service variables are ignored, but other bad values are rejected', () => {
  const port = {
    'replication-port': setting(count({ min: 1, max: 65_535 }), undefined, 'A port.'),
  };
  const variable = 'CACHECTL_REPLICATION_PORT';
  const valuesOf = (text: string) =>
    readSettings(port, { flags: {}, environment: { [variable]: text } });
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  try {
    expect(valuesOf('tcp://10.96.0.12:17400')).toEqual({});
    expect(written).toHaveBeenCalledWith(expect.stringContaining(variable));
  } finally {
    written.mockRestore();
  }
  expect(valuesOf('17400')).toEqual({ 'replication-port': 17_400 });
  expect(() => valuesOf('17400/tcp')).toThrow(variable);
});

describe('a settings file is rejected', () => {
  test.each([
    ['an unknown setting', 'policy: lru\nmax-client: 5', /:2: unknown setting 'max-client'$/],
    ['a setting that objects have', 'constructor: 5', /unknown setting 'constructor'$/],
    ['a list', '- policy: lru', /:1: expected lines/],
    ['a nested value', 'policy: { name: lru }', /a setting must be a name with a single value/],
    ['an alias', 'policy: *other', /a setting must be a name with a single value/],
    ['broken YAML', 'policy: lru\nmemory: "1mb', /:2: Missing closing "quote/],
    ['a setting given twice', 'policy: lru\npolicy: lfu', /:2: Map keys must be unique/],
  ])('with %s', (_what, text, message) => {
    const error = refusal({ text });
    expect(error.message).toMatch(message);
    expect(error.code).toBe('ERR_CACHECTL_CONFIG_FILE');
    expect(error.exitCode).toBe(2);
  });

  test('with a suggestion for a typo', () => {
    expect(refusal({ text: 'max-client: 5' }).hint).toBe("Did you mean 'max-clients'?");
    expect(refusal({ text: 'colour: red' }).hint).toMatch(/^Available settings: memory, policy/);
  });

  test('if it cannot be read', () => {
    const path = join(directory, 'none.yaml');
    expect(() => settingsInFile(path, SETTINGS)).toThrow(/none\.yaml.*ENOENT/);
  });

  test('only with a CachectlError, for any content', () => {
    fc.assert(
      fc.property(fc.string(), (text) => {
        try {
          expect(read(SETTINGS, { text })).toEqual({});
        } catch (error) {
          expect(error).toBeInstanceOf(CachectlError);
        }
      }),
    );
  });
});

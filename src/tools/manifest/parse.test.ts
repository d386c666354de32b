import { Ajv } from 'ajv';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { manifestJsonSchema, parseManifest, resolveSecrets } from './index.ts';

const read = (text: string) => parseManifest([{ name: 'a.yaml', text }]);
const tenant = (...lines: string[]) =>
  ['version: 1', 'tenants:', '  shop:', ...lines.map((line) => `    ${line}`)].join('\n');

const COMPLETE = `${tenant(
  'secret: { file: shop.secret }',
  'max-memory: 65536kb',
  'max-qps: 5000',
  'guardrails: { max-ttl: { value: 168h, mode: enforce } }',
  'objectives: { latency: { target: 99, within: 5ms } }',
  'namespaces: { jobs: { one-shard: true }, sessions: }',
  "users: { app: { rules: '+@read ~*', secret: { env: APP } } }",
)}
  007:
configs:
  limits: { max-clients: 100 }
`;

test('values are normalized, and names stay as written', () => {
  const { tenants } = read(COMPLETE);
  expect([...(tenants?.keys() ?? [])]).toEqual(['shop', '007']);
  const shop = tenants?.get('shop');
  expect(shop?.settings).toMatchObject({ 'max-memory': '64mb', policy: 'tinylfu' });
  expect(shop?.guardrails.get('max-ttl')?.value).toBe('7d');
  expect(shop?.objectives.get('latency')).toEqual({ target: '99%', within: '5ms', period: '30d' });
});

test('a BOM, CRLF, several documents and anchors give the same manifest', () => {
  const { tenants, configs } = read(
    'version: 1\ntenants:\n  a: { max-qps: 1, ack: replica }\n  b: { max-qps: 2, ack: replica }\n',
  );
  for (const text of [
    '\uFEFFversion: 1\r\ntenants:\r\n  a: { max-qps: 1, ack: replica }\r\n  b:\r\n    max-qps: 2\r\n    ack: replica\r\n',
    '---\nversion: 1\ntenants: { a: { max-qps: 1, ack: replica } }\n---\n# nothing\n---\nversion: 1\ntenants: { b: { max-qps: 2, ack: replica } }\n---\n',
    '\uFEFFversion: 1\ntenants: { a: { max-qps: 1, ack: replica } }\n---\n\uFEFFversion: 1\ntenants: { b: { max-qps: 2, ack: replica } }\n',
    'version: 1\ntenants:\n  a: &base { max-qps: 1, ack: replica }\n  b: { max-qps: 2, <<: *base }\n',
    '{"kind":"Manifest","data":{"version":1,"tenants":{"a":{"max-qps":1,"ack":"replica"},"b":{"max-qps":2,"ack":"replica"}}}}',
  ]) {
    const manifest = read(text);
    expect([manifest.tenants, manifest.configs], text).toEqual([tenants, configs]);
  }
});

test.each([
  [
    tenant('max-memroy: 1gb'),
    "a.yaml:4: tenants.shop.max-memroy: unknown field; did you mean 'max-memory'?",
  ],
  [tenant('max-qps: 1', 'max-qps: 2'), 'a.yaml:5: tenants.shop.max-qps: duplicate of line 4'],
  [`${tenant()}\n---\n${tenant()}`, 'a.yaml:7: tenants.shop: duplicate of a.yaml:3'],
  [tenant('max-memory: lots'), "a.yaml:4: tenants.shop.max-memory: 'lots' is not a size"],
  [tenant('max-memory:'), 'a.yaml:4: tenants.shop.max-memory: expected a size'],
  [tenant('policy: fifo'), 'a.yaml:4: tenants.shop.policy: expected one of tinylfu'],
  [tenant('users:', '  app: {}'), 'a.yaml:5: tenants.shop.users.app.rules: is missing'],
  [
    tenant('users:', '  app:', '    rules: +gett'),
    "a.yaml:6: tenants.shop.users.app.rules: '+gett' names an unknown command",
  ],
  [tenant('users: { app: { rules: nopass, secret: { env: A } } }'), 'nopass excludes a secret'],
  [tenant('namespaces:', '  Jobs:'), 'a.yaml:5: tenants.shop.namespaces.Jobs: a name must have'],
  [
    tenant('guardrails:', '  max-ttl: { value: 1h }'),
    'a.yaml:5: tenants.shop.guardrails.max-ttl.mode: is missing',
  ],
  [tenant('objectives: { availability: { target: 0.999 } }'), "'0.999' is not a percentage"],
  [
    tenant('secret: { file: a, env: B }'),
    'a.yaml:4: tenants.shop.secret: expected { file: PATH } or',
  ],
  [tenant('max-qps: *none'), 'a.yaml:4: tenants.shop.max-qps: no anchor &none'],
  [
    tenant('users: { __proto__: { rules: +get } }'),
    'a.yaml:4: tenants.shop.users: this key is not',
  ],
  [tenant('max-qps: 1', ' ack: [replica'), 'a.yaml:4: '],
  [
    'version: 1\nconfigs:\n  limits:\n    memory: 1gb',
    'a.yaml:4: configs.limits.memory: unknown field',
  ],
  ['version: 1\nconfigs: { a: { max-value-size: 300mb } }', "'300mb' is not a size"],
  ['tenants: { shop: }', 'a.yaml:1: version: is missing: expected 1'],
  ['version: 2\nshops: {}', 'a.yaml:1: version: this release reads version 1 only'],
  ['- shop', 'a.yaml:1: expected a mapping'],
])('refuses %j', (text, message) => {
  expect(() => read(text)).toThrow(message);
});

test.each(['', '\uFEFF', '# a comment\n', '---\n---\n', 'version: 1', 'version: 1\ntenants: {}'])(
  'refuses the empty file %j, also next to another',
  (text) => {
    const files = [
      { name: 'a.yaml', text: COMPLETE },
      { name: 'b.yaml', text },
    ] as const;
    expect(() => parseManifest(files)).toThrow('b.yaml:1: the file declares no tenant');
  },
);

test('all problems are reported at once, by line', () => {
  const text = `${tenant('ack: all', 'colour: red', 'size: 1')}\n  cart:\n    max-qps: 0`;
  expect(() => read(text)).toThrow(/^a.yaml:4: .*\na.yaml:5: .*\na.yaml:6: .*\na.yaml:8: .*$/);
});

test.each(['secret: hunter2', 'secret: [hunter2', "users: { app: { rules: '>hunter2' } }"])(
  'the secret in %j is rejected without being echoed',
  (line) => {
    expect(() => read(tenant(line))).toThrow(/^a.yaml:4: (?!.*hunter2)/s);
  },
);

test('secrets lose their trailing newline, and must be a single non-empty line', () => {
  const manifest = read(COMPLETE);
  const { secrets, warnings } = resolveSecrets(
    manifest,
    ({ env }) => `${env ?? 'x'.repeat(16)}\r\n`,
  );
  expect(Object.fromEntries(secrets)).toEqual({ shop: 'x'.repeat(16), 'shop:app': 'APP' });
  expect(warnings).toEqual([expect.stringMatching(/easy to guess: shop:app$/)]);
  expect(() => resolveSecrets(manifest, ({ env }) => (env === undefined ? '\n' : 'a\nb'))).toThrow(
    /^a.yaml:4: .* shop.secret is empty\na.yaml:10: .* APP has more than one line$/,
  );
});

test('a space around a secret is refused, and each unknown field gets a hint', () => {
  expect(() => resolveSecrets(read(COMPLETE), () => 'secret \n')).toThrow('ends with a space');
  expect(() => read(tenant('max_qps: 1', 'polcy: lru'))).toThrow(/'max-qps'\?\n.*'policy'\?$/);
});

test('the JSON schema accepts a manifest, and rejects unknown fields and choices', () => {
  const isValid = new Ajv({ allowUnionTypes: true }).compile(manifestJsonSchema());
  expect(isValid(parse(COMPLETE)), JSON.stringify(isValid.errors)).toBe(true);
  for (const line of ['max-memroy: 1gb', 'policy: fifo', 'secret: text', 'users: { app: {} }']) {
    expect(isValid(parse(tenant(line))), line).toBe(false);
  }
});

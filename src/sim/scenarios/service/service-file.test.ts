import { Ajv2020 } from 'ajv/dist/2020.js';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { decodeText } from '../../../model/text.ts';
import { parseScenarioFile } from '../scenario-file.ts';
import { WORLDS } from '../../worlds/index.ts';
import { serviceFileJsonSchema } from './json-schema.ts';

const HEAD = `version: 2
title: One
lasts: 10s
traffic:
  shop: { client: plain }
`;

function complaint(text: string, without?: string): string {
  try {
    parseScenarioFile(text, 'f.yaml', WORLDS, without);
  } catch (error) {
    return error instanceof Error ? error.message : 'something else';
  }
  return 'none';
}

test('omitted fields get defaults, and a seed resolves deterministically', () => {
  const { service, resolve } = parseScenarioFile(HEAD, 'f.yaml', WORLDS);
  expect(service?.cluster).toMatchObject({
    nodes: 3,
    peers: 3,
    replicas: 1,
    memory: 8 * 1024 ** 2,
  });
  expect(resolve(7)).toEqual(resolve(7));
  expect(resolve(7)).not.toEqual(resolve(8));
});

test('quoted numbers and booleans are parsed like unquoted ones', () => {
  const plain = `${HEAD}cluster: { nodes: 4, tellsZones: false, peers: 1 }\nseed: 5\n`;
  const quoted = plain
    .replace('version: 2', 'version: "2"')
    .replace('4, tellsZones: false, peers: 1', '"4", "tellsZones": "false", "peers": "1"')
    .replace('seed: 5', "seed: '5'");
  const { service, seed, resolve } = parseScenarioFile(quoted, 'f.yaml', WORLDS);
  expect({ service, seed }).toMatchObject({
    service: { cluster: { nodes: 4, peers: 1 } },
    seed: 5,
  });
  expect(resolve(5)).toEqual(parseScenarioFile(plain, 'f.yaml', WORLDS).resolve(5));
  expect(complaint(plain.replace('4', '"four"'))).toContain('cluster.nodes');
  const old = (version: string): string =>
    `version: ${version}\nworld: raft\npeers: 3\ncalm: true\n`;
  const { resolve: resolveOld } = parseScenarioFile(old('"1"'), 'f.yaml', WORLDS);
  expect(resolveOld(1)).toEqual(parseScenarioFile(old('1'), 'f.yaml', WORLDS).resolve(1));
});

const step = (text: string): string => `${HEAD}timeline:\n  - ${text}\n`;
const group = (text: string): string => `version: 2\ntitle: x\ntraffic: { a: { ${text} } }\n`;
const expected = (text: string): string => `${HEAD}expect:\n  all: ['${text}']\n`;

test.each([
  ['version: 2\ntitle: x\n', 'f.yaml:1:1: traffic: is missing'],
  [`${HEAD}clster: {}\n`, "f.yaml:6:1: clster: no such field; did you mean 'cluster'?"],
  [
    `${HEAD}cluster:\n  nodez: 3\n`,
    "f.yaml:7:3: cluster.nodez: no such field; did you mean 'nodes'?",
  ],
  [
    step('{ at: 1s, do: crash, who: n1, restrt: 1s }'),
    "f.yaml:7:35: timeline.0.restrt: no such field; did you mean 'restart'?",
  ],
  [
    step('{ at: 1s, do: crsh, who: n1 }'),
    "f.yaml:7:15: timeline.0.do: there is no 'crsh'; did you mean 'crash'?",
  ],
  [
    step('{ at: 1, do: crash, who: n1 }'),
    "f.yaml:7:7: timeline.0.at: '1' is not a duration such as",
  ],
  [
    `${HEAD}cluster: { nodes: 2, replicas: 2 }\n`,
    'f.yaml:6:22: cluster.replicas: 2 replicas and the primary need 3 nodes, and there are 2',
  ],
  [step('{ at: 11s, do: crash, who: n1 }'), 'timeline.0.at: is past the end, at 10s'],
  [
    step('{ at: 9s, do: pause, who: n1, for: 2s }'),
    'timeline.0.for: ends at 11s, past the end, at 10s',
  ],
  [
    step('{ at: 1s, do: crash, who: n4 }'),
    'timeline.0.who: there is no n4; expected one of m1, m2, m3, n1, n2, n3',
  ],
  [
    step('{ at: 1s, do: crash, who: "zone:q" }'),
    "nothing matches 'zone:q'; expected one of zone:a, zone:b, zone:c",
  ],
  [
    step('{ at: 1s, do: crash, who: n1 }\n  - { at: 2s, do: pause, who: n1, for: 1s }'),
    'timeline.1: n1 cannot pause at 2s: it is in a crash from 1s on',
  ],
  [
    step('{ at: 1s, do: partition, between: n1, and: nodes, for: 1s }'),
    'timeline.0.and: n1 is on both sides',
  ],
  [step('{ at: 1s, do: add-node, node: n7 }'), 'timeline.0.node: the next node is n4'],
  [step('{ at: 1s, do: config, set: { max-clients: many } }'), 'timeline.0.set.max-clients: '],
  [
    step('{ at: 1s, do: expire, traffic: shp }'),
    "timeline.0.traffic: there is no group 'shp'; did you mean 'shop'?",
  ],
  [
    expected('hitrate >= 1'),
    "f.yaml:7:9: expect.all.0: unknown measure 'hitrate'; did you mean 'hitRate'?",
  ],
  [expected('hitRate > = 1'), "'hitRate > = 1' is not an expectation such as"],
  [expected('hitRate of shp >= 1'), "there is no tenant or group 'shp'; did you mean 'shop'?"],
  [`${HEAD}expect: { later: ['hitRate >= 1'] }\n`, "expect.later: there is no phase 'later'"],
  [`${HEAD}phases: { late: 10s }\n`, 'phases.late: begins past the end, at 10s'],
  [
    `version: 2\ntitle: x\ntraffic: { a: { client: plain, grace: 1s } }\n`,
    'traffic.a.grace: applies only to the SDK',
  ],
  [
    `version: 2\ntitle: x\ntraffic: { a: { rate: { 1s: 5/s } } }\n`,
    'traffic.a.rate.1s: the first rate must start at 0s',
  ],
  [
    `version: 2\ntitle: x\ntraffic: { a: { rate: 100000/s } }\n`,
    'traffic: makes 1000000 calls, and the limit is 300000',
  ],
  [
    `version: 2\ntitle: x\ntraffic: { a: { processes: 32 }, b: { processes: 32 } }\n`,
    "traffic: makes 72 processes including the cluster's, and the limit is 63",
  ],
  [`${HEAD}cluster: { nodes: 13 }\n`, 'nodes: exceeds the limit of a scenario: at most 12 nodes'],
  [`${HEAD}cluster: { proxies: 9 }\n`, 'exceeds the limit of a scenario: at most 8 proxies'],
  [`${HEAD}cluster: { shards: 256 }\n`, 'exceeds the limit of a scenario: at most 64 shards'],
  [`${HEAD}cluster: { memory: 1gb }\n`, 'must be between 1mb and 64mb, the limits of a scenario'],
  [HEAD.replace('10s', '1h'), 'lasts: must be between 1s and 10m, the limits of a scenario'],
  [group('keys: 1000000'), 'exceeds the limit of a scenario: at most 100000 keys in one group'],
  [group('size: 1gb'), 'traffic.a.size: exceeds the limit of a scenario: at most 64mb'],
  [`${HEAD}queues: { q: { rate: 10000/s } }\n`, 'makes 401000 calls, and the limit is 300000'],
  [
    group('client: plain, via: proxies'),
    'traffic.a.via: there are no proxies: set cluster.proxies',
  ],
  [`${group('via: proxies')}cluster: { proxies: 1 }\n`, "traffic.a.via: needs 'client: plain'"],
  [group('data: sessions'), "traffic.a.data: needs 'client: plain'"],
  [group('namespace: jobs'), "traffic.a.namespace: there is no namespace 'jobs'; there are none"],
  [group('zones: [a, europe]'), "zones.1: there is no zone 'europe'; expected one of a, b, c"],
  [group('pick: uniform, skew: 1.2'), "traffic.a.skew: applies only to 'pick: zipf'"],
  [`${HEAD}queues: { q: { work: 5m } }\n`, 'work: exceeds the limit of a scenario: at most 1m'],
  [`${HEAD}queues: { shop: {} }\n`, 'queues.shop: is also the name of a traffic group'],
  [`${HEAD}queues: { q: { take: pop, redeliver: 1s } }\n`, "applies only to 'take: move'"],
  [
    `${HEAD}tenants: { t: { maxMemory: 2mb, namespaces: { n: { maxMemory: 4mb } } } }\n`,
    "tenants.t.namespaces.n.maxMemory: exceeds the tenant's maxMemory of 2mb",
  ],
  [step('{ at: 1s, do: crash, who: proxies }'), "nothing matches 'proxies'; the scenario has none"],
  [step('{ at: 1s, do: crash, who: "traffic:shp" }'), 'expected one of traffic:shop'],
  [step('{ at: 1s, do: stop, who: "traffic:shop" }'), 'only nodes and proxies can be restarted'],
  [
    `${HEAD}without: { copies: { cluster: { replicaz: 0 } } }\n`,
    "f.yaml:6:33: without.copies.cluster.replicaz: no such field; did you mean 'replicas'?",
  ],
  [
    `${HEAD}cluster:\n\tnodes: 3\n`,
    'f.yaml:7:1: Tabs are not allowed as indentation: indent with spaces',
  ],
])('%j is rejected with the location of the error', (text, message) => {
  expect(complaint(text)).toContain(message);
});

test('all typos are reported at once, without follow-on errors', () => {
  const text = `version: 2
titel: One
cluster: { nodez: 3, replicaz: 1, shards: "8" }
traffic: { shop: { client: plan } }
`;
  expect(complaint(text).split('\n  ')).toEqual([
    "f.yaml:3:12: cluster.nodez: no such field; did you mean 'nodes'?",
    "f.yaml:3:22: cluster.replicaz: no such field; did you mean 'replicas'?",
    "f.yaml:2:1: titel: no such field; did you mean 'title'?",
    "f.yaml:4:20: traffic.shop.client: there is no 'plan'; did you mean 'plain'?",
  ]);
  const names = step('{ at: 1s, do: crash, who: n4 }\n  - { at: 2s, do: expire, traffic: shp }');
  expect(complaint(names)).toMatch(/there is no n4.*\n.*there is no group 'shp'/);
  const many = Array.from({ length: 50 }, (_, at) => `typo${at}: 1\n`).join('');
  expect(complaint(HEAD + many).split('\n')).toHaveLength(21);
});

test('a protection that the file does not define cannot be disabled', () => {
  expect(complaint(HEAD, 'copies')).toContain(
    "there is no protection 'copies' to disable: the file names none",
  );
});

test('a protection can be selected by its name from an earlier release', () => {
  const text = `${HEAD}without: { fencing: { cluster: { replicas: 0 } } }\n`;
  const { service } = parseScenarioFile(text, 'f.yaml', WORLDS, 'leases');
  expect(service?.cluster.replicas).toBe(0);
});

test('files with a BOM, CRLF line endings or UTF-16 encoding are accepted', () => {
  const crlf = HEAD.replaceAll('\n', '\r\n');
  const utf16 = Buffer.from(`\uFEFF${crlf}`, 'utf16le');
  for (const bytes of [Buffer.from(`\uFEFF${crlf}`), utf16]) {
    expect(complaint(decodeText(bytes))).toBe('none');
  }
});

const folder = join(import.meta.dirname, '../../../../scenarios/service');

test('the JSON Schema accepts the shipped scenarios, and rejects a misspelled field', () => {
  const check = new Ajv2020({ strict: false }).compile(serviceFileJsonSchema());
  for (const name of readdirSync(folder)) {
    const file: unknown = parse(readFileSync(join(folder, name), 'utf8'));
    expect(check(file), `${name}: ${JSON.stringify(check.errors)}`).toBe(true);
  }
  expect(check({ version: 2, title: 'x', traffic: {}, clster: {} })).toBe(false);
});

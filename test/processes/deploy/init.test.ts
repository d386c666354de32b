/**
 * Runs the commands of docs/production.md on loopback addresses. The tests run in order.
 * Machines are started with `start.sh`, because there is no systemd to start them.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { afterAll, expect, test } from 'vitest';
import { until } from '../../harness/until.ts';
import { cachectlBin } from '../../harness/cachectl.ts';
import { redisServerIsMissing } from '../../harness/redis-server.ts';

const pages = ['production', 'backups']
  .map((name) => readFileSync(join(import.meta.dirname, `../../../docs/${name}.md`), 'utf8'))
  .join('');
const home = mkdtempSync(join(tmpdir(), 'cachectl-init-'));
/** The ports are fixed, so each run has addresses of its own. */
const network = `127.${1 + ((process.pid >> 8) % 250)}.${process.pid % 256}.`;
const machines: ChildProcess[] = [];
const restored: ChildProcess[] = [];
const env = {
  PATH: [home, process.env['PATH']].join(delimiter),
  HOME: home,
  CACHECTL_TIMEOUT: '60s',
};
writeFileSync(
  join(home, 'cachectl'),
  `#!/bin/sh\nexec '${process.execPath}' '${cachectlBin}' "$@"\n`,
  {
    mode: 0o755,
  },
);

afterAll(async () => {
  const running = [...machines, ...restored].filter(({ exitCode }) => exitCode === null);
  for (const { pid = NaN } of running) process.kill(-pid, 'SIGKILL');
  await Promise.all(running.map(async (machine) => once(machine, 'exit')));
  rmSync(home, { recursive: true, force: true, maxRetries: 5 });
});

/** The first block of the pages that contains this text. */
const block = (part: string): string =>
  Array.from(pages.matchAll(/^```sh excerpt\n(.*?)^```$/gms), ([, script]) => script)
    .find((script) => script.includes(part))
    ?.replace('4gb', '64mb') ?? 'false';

async function shell(script: string, code = 0): Promise<string> {
  const args = ['-ec', script.replaceAll('10.0.0.', network)];
  const child = spawn('sh', args, { cwd: home, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const [out, words] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]);
  expect(child.exitCode, `${script}\n${out}${words}`).toBe(code);
  return out + words;
}

function start(number: number, ...roles: string[]): void {
  const script = join(home, `prod/machines/${network}${number}/start.sh`);
  machines.push(spawn(script, roles, { env, stdio: 'ignore', detached: true }));
}

const read = (path: string): string => readFileSync(join(home, 'prod', path), 'utf8').trim();
const contents = (pattern = 'prod/**/*') =>
  globSync(pattern, { cwd: home })
    .filter((path) => statSync(join(home, path)).isFile())
    .map((path) => ({ path, text: readFileSync(join(home, path), 'utf8') }));
const login = () => ({
  username: 'app',
  password: read('secrets/app'),
  tls: { ca: read('certs/ca.crt') },
});

async function statusOf(address: string, path: string, token = ''): Promise<number | undefined> {
  const options = { ca: read('certs/ca.crt'), headers: { authorization: `Bearer ${token}` } };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`https://${network}${address}${path}`, { ...options, agent: false }, resolve).on(
      'error',
      reject,
    );
  });
  response.resume();
  return response.statusCode;
}

test('invalid input writes nothing', async () => {
  expect(await shell('cachectl init --hosts 10.0.0.1', 2)).toContain('--memory is missing');
  expect(await shell('cachectl init --hosts a,a --memory 1gb', 2)).toContain('distinct');
  expect(await shell('cachectl init --add --hosts a', 3)).toContain('inventory.json');
  expect(contents()).toEqual([]);
});

test('init, one start for each machine and apply lead to a write over TLS @all', async () => {
  const output = await shell(block('cachectl init prod --hosts'));
  for (const { text: secret } of contents('prod/secrets/*'))
    expect(output).not.toContain(secret.trim());
  for (const number of [1, 2, 3, 4]) start(number);
  await until('the cluster is healthy', async () => shell('cachectl status'), {
    timeoutMs: 90_000,
  });
  await shell(
    block('cachectl apply').replace('cachectl status', 'until cachectl status; do :; done'),
  );

  const client = new Cluster([{ host: `${network}1`, port: 7400 }], { redisOptions: login() });
  client.on('error', () => {});
  for (const key of ['a', 'b', 'c']) expect(await client.set(key, key)).toBe('OK');
  client.disconnect();
  if (!redisServerIsMissing()) expect(await shell(block('redis-cli'))).toContain('OK');
}, 180_000);

test('the console and metrics are enabled, and data access requires a secret @all', async () => {
  expect(await statusOf('1:7580', '/')).toBe(200);
  expect(await statusOf('1:7580', '/v1/status', read('secrets/admin-token'))).toBe(200);
  expect(await statusOf('1:7580', '/v1/status', read('secrets/join-token'))).toBe(401);
  expect(await statusOf('1:7580', '/v1/status', read('secrets/peer-token'))).toBe(401);
  for (const address of ['2:7580', '2:7480']) {
    expect(await statusOf(address, '/metrics', read('secrets/metrics-token'))).toBe(200);
    expect(await statusOf(address, '/metrics')).toBe(401);
  }
  expect(await shell('cachectl kv get a', 1)).toMatch(/NOAUTH|secret/);
  const plain =
    'CACHECTL_ADMIN_TOKEN_FILE=prod/secrets/admin-token cachectl status --meta 10.0.0.1:7500';
  expect(await shell(plain, 1)).toContain('--tls-ca');
});

test('git ignores all secrets @all', async () => {
  const files = await shell(
    'git init -q prod 2>/dev/null; git -C prod ls-files -o --exclude-standard; rm -r prod/.git',
  );
  expect(files).toBe('cluster.yaml\nmanifest.schema.json\n');
  await shell('cachectl apply -f prod --dry-run --exit-code');
});

test('a removal that would lose a copy is refused, and changes nothing @all', async () => {
  await shell('cachectl node drain n1; cachectl node drain n2 --wait');
  const before = contents('prod/machines/*/*.*');
  expect(await shell(block('--remove'), 6)).toContain('would lose a copy');
  expect(contents('prod/machines/*/*.*')).toEqual(before);
  expect(await shell('cachectl meta peers -o name')).toContain('m3');
  await shell('cachectl node undrain n1; cachectl node undrain n2');
}, 180_000);

test('after a restore from a snapshot, the nodes rejoin over TLS with their data @all', async () => {
  await shell('cachectl meta snapshot save cluster.snapshot');
  const peers = machines.flatMap(({ pid }) =>
    readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')
      .split(' ')
      .filter(
        (child) => child && readFileSync(`/proc/${child}/cmdline`, 'utf8').includes('meta.yaml'),
      ),
  );
  expect(peers).toHaveLength(3);
  for (const pid of peers) process.kill(Number(pid), 'SIGKILL');
  const [restore, startMeta] = block('./start.sh meta').split(/^(?=\.\/start)/m);
  for (const number of [1, 2, 3]) {
    const folder = `prod/machines/${network}${number}`;
    await shell(`cd ${folder}; ${restore}`);
    const cwd = join(home, folder);
    restored.push(spawn('sh', ['-c', startMeta], { cwd, env, stdio: 'ignore', detached: true }));
  }
  await until('the cluster is healthy', async () => shell('cachectl status'), {
    timeoutMs: 90_000,
  });
  const client = new Cluster([{ host: `${network}1`, port: 7400 }], { redisOptions: login() });
  client.on('error', () => {});
  for (const key of ['a', 'b', 'c']) expect(await client.get(key)).toBe(key);
  client.disconnect();
}, 180_000);

test('machines are added without overwriting anything, and none gets the admin token @all', async () => {
  const own = () => contents().filter(({ path }) => !/\/data(\.old)?\/|inventory/.test(path));
  const before = own();
  expect(await shell(block('cachectl init prod --hosts'), 6)).toContain('--add');
  expect(await shell('cachectl init prod --dir other --hosts a --memory 1gb', 6)).toContain(
    'context',
  );
  await shell('cachectl init prod --add --hosts 10.0.0.9,10.0.0.1', 6);
  expect(own()).toEqual(before);
  await shell(`${block('--add').trim()} --proxy-hosts 10.0.0.5`);
  const output = await shell('cachectl init prod --add --meta-hosts 10.0.0.4');
  expect(own()).toEqual(expect.arrayContaining(before));
  const withSecret = (file: string) =>
    contents('prod/machines/*/*').flatMap((one) =>
      one.text.includes(read(file)) ? [one.path] : [],
    );
  expect(withSecret('secrets/admin-token')).toEqual([]);
  expect(withSecret('secrets/peer-token').toSorted()).toEqual(
    [1, 2, 3, 4].map((number) => `prod/machines/${network}${number}/meta.env`),
  );
  expect(withSecret('certs/ca.key')).toEqual([]);
  expect(await shell('prod/machines/10.0.0.5/start.sh meta', 1)).toContain('no meta.yaml');

  start(5);
  start(4, 'meta');
  await until('the proxy is ready', async () => (await statusOf('5:7680', '/readyz')) === 200);
  await until('the peer runs', async () => (await statusOf('4:7580', '/livez')) === 200);
  await shell(/cachectl meta add .*/.exec(output)?.[0] ?? 'false');
  await until('the node has joined', async () => shell('cachectl node show n5'));
  const client = new Redis({ host: `${network}5`, port: 7600, ...login() });
  expect(await client.mget('a', 'b', 'c')).toEqual(['a', 'b', 'c']);
  client.disconnect();
}, 180_000);

/** Writes and reads back keys until it is stopped. Every read must return the last write. */
function checkingClient() {
  const client = new Redis({ host: `${network}5`, port: 7600, ...login() });
  const written = new Map<string, string>();
  let isStopped = false;
  const run = async () => {
    for (let count = 0; count < 100_000; count++) {
      if (isStopped) return;
      const key = `checked:${count % 500}`;
      expect(await client.get(key)).toBe(written.get(key) ?? null);
      await client.set(key, String(count));
      written.set(key, String(count));
      await sleep(5);
    }
  };
  const ran = run().then(
    () => undefined,
    (error: unknown) => error,
  );
  return async () => {
    isStopped = true;
    expect(await ran).toBeUndefined();
    expect(await client.mget([...written.keys()])).toEqual([...written.values()]);
    await client.del([...written.keys()]);
    client.disconnect();
  };
}

test('a machine with a meta peer is replaced in four commands, without a failed request @all', async () => {
  await shell(`DESTDIR="$PWD/root" prod/machines/10.0.0.1/install.sh`);
  // A failover on an overloaded machine could lose a write.
  await shell('cachectl meta set-lease 5s');
  const finish = checkingClient();
  await shell(block('--with'));
  start(6);
  await shell(block('--remove'));
  machines[2].kill('SIGTERM');
  expect(await once(machines[2], 'exit')).toEqual([0, null]);
  await expect(statusOf('3:7480', '/healthz')).rejects.toThrow('ECONNREFUSED');
  await finish();

  expect(await shell('cachectl meta peers -o name')).toMatch(/^m1\nm2\nm4\nm5\n/);
  await until('the old node is gone', async () => shell('cachectl node show n3', 3));
  expect(
    contents('prod/machines/*/*.yaml').filter((one) => one.text.includes(`${network}3:`)),
  ).toEqual([]);
  const restore =
    'cachectl meta snapshot restore late.snapshot --config root/etc/cachectl/meta.yaml';
  const restoring = `cachectl meta snapshot save late.snapshot; ${restore} --data-dir unused`;
  expect(await shell(restoring)).toContain('--peers lists m3, which was removed');
}, 180_000);

test('install.sh installs renewed certificates and new peers, and keeps local changes @all', async () => {
  const installed = (file: string) =>
    readFileSync(join(home, 'root/etc/cachectl', file), 'utf8').trim();
  const [certificate, install] = [
    `${network}1.crt`,
    'DESTDIR="$PWD/root" prod/machines/10.0.0.1/install.sh',
  ];
  const old = installed(certificate);
  await shell(block('--renew'));
  expect(await shell(`echo 'weight: 2' >>root/etc/cachectl/node.yaml; ${install}`, 1)).toContain(
    'node.yaml',
  );
  expect(installed(certificate)).not.toBe(old);
  expect(installed(certificate)).toBe(read(`certs/${certificate}`));
  expect(installed('meta.yaml')).toContain('m5=');
  expect(installed('node.yaml')).toContain('weight: 2');
  await shell('rm -r root');
});

test('install.sh installs rotated tokens and a new revocation list, but keeps edited tokens @all', async () => {
  const install = 'DESTDIR="$PWD/root" prod/machines/10.0.0.1/install.sh';
  const installed = (file: string) =>
    readFileSync(join(home, 'root/etc/cachectl', file), 'utf8').trim();
  const revoke = (name: string) =>
    `cachectl cert create --dir prod/certs --name ${name} --client; cachectl cert revoke prod/certs/${name}.crt --dir prod/certs`;
  await shell("echo 'tls-crl: ca.crl' >>prod/machines/10.0.0.1/node.yaml");
  expect(await shell(`${revoke('first')}; ${install}`)).toContain('will still accept it');
  await shell(`${revoke('second')}; cachectl init prod --rotate metrics; ${install}`);
  expect(installed('ca.crl')).toBe(read('certs/ca.crl'));
  expect(installed('node.env')).toContain(read('secrets/metrics-token.next'));
  const edit = 'echo CACHECTL_META_TOKEN=own >>root/etc/cachectl/node.env';
  expect(await shell(`${edit}; ${install}`, 1)).toContain('node.env');
  await shell('rm -r root');
});

test('install.sh puts the files where the units read them, and replaces none @all', async () => {
  const install = (number: number) =>
    `DESTDIR="$PWD/root" prod/machines/10.0.0.${number}/install.sh`;
  await shell(`${install(1)}; ${install(1)}`);
  expect(await shell(install(2), 1)).toContain('nothing was installed');
  const units = contents('root/etc/systemd/system/*');
  expect(units).toHaveLength(2);
  for (const unit of units) {
    const valueOf = (pattern: RegExp) => join(home, 'root', pattern.exec(unit.text)?.[1] ?? 'none');
    expect(statSync(valueOf(/^EnvironmentFile=-(.*)$/m)).mode & 0o777).toBe(0o600);
    const config = readFileSync(valueOf(/^ExecStart=.* --config (.*)$/m), 'utf8');
    const files = Array.from(config.matchAll(/^tls-(?:cert|key|ca): (.*)$/gm), ([, file]) =>
      join(valueOf(/^WorkingDirectory=(.*)$/m), file),
    );
    expect(files.map((file) => statSync(file).mode & 0o777)).toEqual([0o640, 0o640, 0o640]);
  }
});

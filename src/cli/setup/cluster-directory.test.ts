import { appendFileSync, cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { readCertificates } from '../../base/runtime/node/tls/certificate-files.ts';
import { createCertificate, revokeCertificate } from '../tls/certificate-directory.ts';
import { ClusterDirectory } from './cluster-directory.ts';
import type { Machine } from './inventory.ts';
import { testDirectory } from '../../../test/harness/directories.ts';

const TEMPLATES = join(import.meta.dirname, '../../../deploy');

test('a failed init removes its own files, and keeps existing ones', async () => {
  const path = testDirectory();
  writeFileSync(join(path, 'notes.txt'), 'mine');
  const directory = new ClusterDirectory(path, join(path, 'no-templates'));
  await expect(directory.create([])).rejects.toThrow('ENOENT');
  expect(readdirSync(path)).toEqual(['notes.txt']);
});

test('a certificate that init has not issued is found, also after the removal', async () => {
  const directory = new ClusterDirectory(testDirectory(), TEMPLATES);
  const machines = [1, 2].map((at) => ({ host: `10.0.0.${at}`, meta: `m${at}`, proxy: `p${at}` }));
  await directory.create(machines);
  for (const [at, file] of ['/etc/cachectl/10.0.0.1.crt', '/etc/pki/10.0.0.2.crt'].entries()) {
    const path = join(directory.folderOf(machines[at]), 'proxy.yaml');
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^tls-cert: .*/m, `tls-cert: ${file}`));
  }
  const expectFound = (): void => {
    const others = machines.map((machine) => directory.otherCertificateOf(machine));
    expect(others).toEqual([undefined, '/etc/pki/10.0.0.2.crt']);
    const names = machines.map((machine) => directory.revocationOf(machine)?.name);
    expect(names).toEqual(['10.0.0.1', '10.0.0.2']);
  };
  expectFound();
  directory.remove(machines[1], [{ name: 'm1', address: '10.0.0.1:7500' }]);
  expectFound();
});

test('a removed machine and the next one at its address are revoked apart', async () => {
  const directory = new ClusterDirectory(testDirectory(), TEMPLATES);
  const [old, next] = ['p1', 'p2'].map((proxy) => ({ host: '10.0.0.2', proxy }));
  await directory.create([{ host: '10.0.0.1', meta: 'm1' }, old]);
  const revocation = directory.revocationOf(old);
  directory.remove(old, [{ name: 'm1', address: '10.0.0.1:7500' }]);
  // The dates of a certificate are in whole seconds.
  await sleep(1100);
  await directory.add([next]);
  expect(directory.revocationOf(old)).toEqual(revocation);
  expect(directory.revocationOf(next)?.notBeforeMs).toBeGreaterThan(revocation?.notBeforeMs ?? NaN);
});

test('while the CA is replaced, a renewal gives a certificate that works, or changes nothing', async () => {
  const directory = new ClusterDirectory(testDirectory(), TEMPLATES);
  const machine = { host: '10.0.0.1', meta: 'm1' };
  await directory.create([machine]);
  const [certs, next] = [join(directory.path, 'certs'), testDirectory()];
  const files = { ...directory.pairOf(machine), ca: join(directory.folderOf(machine), 'ca.crt') };
  const issuer = () => readCertificates(files, Date.now()).chain[0].issuer;
  const old = issuer();
  await createCertificate({ directory: next, name: 'n', hosts: [], days: 1, isOfClient: false });
  cpSync(join(next, 'ca.key'), join(certs, 'ca.key'));
  await expect(directory.renew([machine])).rejects.toThrow('is not the key of any CA');
  appendFileSync(directory.caFile, readFileSync(join(next, 'ca.crt')));
  await expect(directory.renew([machine])).rejects.toThrow('10.0.0.1 lacks the CA');
  expect(issuer()).toBe(old);
  cpSync(directory.caFile, files.ca);
  await directory.renew([machine]);
  cpSync(join(next, 'ca.crt'), files.ca);
  expect(issuer()).not.toBe(old);
  expect((await revokeCertificate(certs, files.cert)).meaning).toContain('10.0.0.1');
});

test("new machines get the others' edits, and a removal changes only the lists of peers", async () => {
  const path = testDirectory();
  const directory = new ClusterDirectory(path, TEMPLATES);
  const [one, two, three, four] = [1, 2, 3, 4].map((at) => {
    return { host: `10.0.0.${at}`, meta: `m${at}`, node: `n${at}`, memory: '1gb' };
  });
  await directory.create([one, two]);
  const fileOf = (machine: Machine, name = 'node.yaml') => join(directory.folderOf(machine), name);
  for (const machine of [one, two]) {
    appendFileSync(fileOf(machine), `# Ours\nlisten: ${machine.host}:7390\ntls-crl: ca.crl\n`);
    writeFileSync(fileOf(machine, 'ca.crl'), 'revoked');
  }
  appendFileSync(fileOf(two), 'weight: 2\n');
  await directory.add([three]);
  await directory.add([{ ...four, replaces: two.host }]);
  expect(directory.settingsOf(three, 'node')).toMatchObject({
    name: 'n3',
    listen: '10.0.0.3:7390',
  });
  expect(directory.settingsOf(three, 'node')).not.toHaveProperty('weight');
  expect(directory.settingsOf(four, 'node')).toMatchObject({ name: 'n4', weight: 2 });
  expect(directory.settingsOf(four, 'meta')).not.toHaveProperty('peers');
  expect(readFileSync(fileOf(four, 'ca.crl'), 'utf8')).toBe('revoked');

  const before = readFileSync(fileOf(one), 'utf8');
  const peers = [one, four].map(({ meta, host }) => ({ name: meta, address: `${host}:7500` }));
  directory.remove(two, peers);
  expect(readFileSync(fileOf(one), 'utf8')).toBe(before.replace('10.0.0.2', '10.0.0.4'));
  expect(directory.settingsOf(four, 'meta')?.['peers']).toEqual([
    'm1=10.0.0.1:7500',
    'm4=10.0.0.4:7500',
  ]);
  expect(directory.settingsOf(three, 'meta')).not.toHaveProperty('peers');
  await directory.add([{ host: two.host, proxy: 'p1' }]);
});

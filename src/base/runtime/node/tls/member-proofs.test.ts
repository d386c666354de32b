import { sign, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { makeCa, makeCertificate, type Pair } from './certificate-maker.ts';
import { MEMBER_NAME } from './certificate-files.ts';
import { secureNetwork, testFiles } from './test-support.ts';

const BOOT_ID = '0123456789abcdef';

function proofBy(own: Pair, ...issuers: Pair[]): string {
  const signature = sign('sha256', Buffer.from(`cachectl member proof for ${BOOT_ID}`), own.key);
  const chain = [own, ...issuers].map(({ certificate }) => new X509Certificate(certificate).raw);
  return [signature, ...chain].map((part) => part.toString('base64')).join('.');
}

test('after a removal, a boot id counts only with the certificate of a remaining member', async () => {
  const files = await testFiles();
  const { network } = await secureNetwork({}, files);
  const issued = (name: string, by: Pair, wanted = {}) =>
    makeCertificate(by, { name, hosts: [MEMBER_NAME], days: 1, ...wanted });
  const ca = files.authority;
  const [member, removed] = [await issued('n2', ca), await issued('n9', ca)];
  const foreignCa = await makeCa('test');
  const shown = { certificate: readFileSync(files.cert, 'utf8'), key: removed.key };
  const refused = {
    none: undefined,
    removed: proofBy(removed),
    'for another process': network.proofFor('f'.repeat(16)),
    'issued by the removed machine': proofBy(await issued('n2', removed), removed, ca),
    'by a foreign CA': proofBy(await issued('n2', foreignCa), foreignCa, ca),
    'of a client': proofBy(await issued('n2', ca, { hosts: [] })),
    expired: proofBy(await issued('n2', ca, { days: 0 })),
    'without its key': proofBy(shown),
    empty: '',
    malformed: 'AAAA.AAAA',
  };
  const admitted = () =>
    Object.entries(refused).flatMap(([name, proof]) =>
      network.admits({ isMember: false }, BOOT_ID, proof) ? name : [],
    );
  expect(admitted()).toEqual(Object.keys(refused));
  network.revoke([{ name: 'n9', notBeforeMs: Date.now() }]);
  expect(admitted()).toEqual([]);
  for (const proof of [network.proofFor(BOOT_ID), proofBy(member), proofBy(member, ca)]) {
    expect(network.admits(undefined, BOOT_ID, proof)).toBe(true);
  }
  expect(network.admits({ isMember: true }, BOOT_ID, undefined)).toBe(true);
});

test('a proof changes only with the certificate', async () => {
  const { network, credentials, files } = await secureNetwork();
  const before = network.proofFor(BOOT_ID);
  expect(network.proofFor(BOOT_ID)).toBe(before);
  await files.renew({ name: 'n2' });
  credentials.poll();
  network.revoke([{ name: 'n1', notBeforeMs: Date.now() }]);
  const proofs = [before, network.proofFor(BOOT_ID)];
  expect(proofs.map((proof) => network.admits(undefined, BOOT_ID, proof))).toEqual([false, true]);
});

import { createPrivateKey } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { readCertificates } from './certificate-files.ts';
import { makeCa, makeCertificate } from './certificate-maker.ts';
import { testFiles, type TestFiles } from './test-support.ts';

const DAY_MS = 86_400_000;

let files: TestFiles;

beforeAll(async () => {
  files = await testFiles();
});

/** Replaces some of the files and returns the resulting error message, or 'none'. */
function faultOf(changed: Partial<Record<'cert' | 'key' | 'ca', string | Buffer>>): string {
  const { directory, cert, key, ca } = files;
  const paths = { cert, key, ca };
  for (const name of ['cert', 'key', 'ca'] as const) {
    const content = changed[name];
    if (content === undefined) continue;
    paths[name] = join(directory, `changed-${name}`);
    writeFileSync(paths[name], content);
  }
  try {
    readCertificates(paths, Date.now());
    return 'none';
  } catch (error) {
    return error instanceof Error ? error.message.replaceAll(`${directory}/`, '') : String(error);
  }
}

describe('certificate files', () => {
  it('are accepted with CRLF line endings, in UTF-16, in DER, and in any order', () => {
    const cert = readFileSync(files.cert, 'utf8');
    const ca = readFileSync(files.ca, 'utf8');
    expect(faultOf({ cert: cert.replaceAll('\n', '\r\n') })).toBe('none');
    expect(faultOf({ cert: `\uFEFF${cert}` })).toBe('none');
    expect(
      faultOf({ key: Buffer.from(`\uFEFF${readFileSync(files.key, 'utf8')}`, 'utf16le') }),
    ).toBe('none');
    const base64 = cert.replaceAll(/-----.*-----|\s/g, '');
    expect(faultOf({ cert: Buffer.from(base64, 'base64') })).toBe('none');
    expect(faultOf({ cert: ca + cert })).toBe('none');
  });

  it('are rejected with the file name and the cause', async () => {
    const cert = readFileSync(files.cert, 'utf8');
    const key = readFileSync(files.key, 'utf8');
    const foreign = await makeCa('foreign');
    const wanted = { name: 'other', hosts: ['127.0.0.1'], days: 1 };
    const other = await makeCertificate(files.authority, wanted);
    const locked = createPrivateKey(key).export({
      type: 'pkcs8',
      format: 'pem',
      cipher: 'aes-256-cbc',
      passphrase: 'x',
    });
    expect(faultOf({ cert: '' })).toBe('changed-cert is empty');
    expect(faultOf({ cert: 'hello' })).toMatch(/^changed-cert has no certificate and no key/);
    expect(faultOf({ cert: cert.slice(0, 200) })).toBe(
      'changed-cert is truncated within a certificate or key',
    );
    expect(faultOf({ cert: key })).toBe('changed-cert has no certificate, but: private key');
    expect(faultOf({ key: cert })).toBe('changed-key has no private key, but: certificate');
    expect(faultOf({ key: locked })).toBe('the key in changed-key has a password');
    expect(faultOf({ key: other.key })).toBe(
      "the key in changed-key does not match the certificate in own.crt ('CN=n1')",
    );
    expect(faultOf({ ca: foreign.certificate })).toBe(
      "own.crt was issued by 'CN=test', which is not in changed-ca",
    );
    expect(faultOf({ cert: files.authority.certificate, key: files.authority.key })).toBe(
      'changed-cert is a CA certificate, not a server certificate',
    );
  });

  it('are rejected outside their validity period, with both times in the error', () => {
    const atMs = Date.UTC(2026, 0, 1);
    expect(() => readCertificates(files, atMs)).toThrow(
      /own\.crt: 'CN=n1' is not valid before .*, and by this machine's clock it is 2026-01-01T00:00Z/,
    );
    expect(() => readCertificates(files, Date.now() + 31 * DAY_MS)).toThrow(/expired at/);
  });
});

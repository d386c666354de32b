import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readSettingsFile } from './config-input.ts';
import { suiteDirectory } from '../../../test/harness/directories.ts';

const directory = suiteDirectory();

async function read(bytes: Uint8Array | string) {
  const path = join(directory, 'limits.yaml');
  writeFileSync(path, bytes);
  return readSettingsFile(path);
}

const text = '# Larger images.\nmax-value-size: 2mb\nmax-clients: 5000\n';

test.each([
  ['with a mark at its start', `\uFEFF${text}`],
  ['in UTF-16', Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['with the line ends of Windows', text.replaceAll('\n', '\r\n')],
  ['with the line ends of old Macs', text.replaceAll('\n', '\r')],
  ['with spaces of a web page', text.replaceAll(': ', ':\u00A0')],
])('a config document may be saved %s', async (_, saved) => {
  expect(await read(saved)).toEqual({ 'max-value-size': '2mb', 'max-clients': 5000 });
});

test('a config document in another encoding is rejected with the line number', async () => {
  const saved = Buffer.from('max-clients: 5000\n# Größere Bilder\n', 'latin1');
  await expect(read(saved)).rejects.toThrow('limits.yaml: line 2 is not valid UTF-8');
});

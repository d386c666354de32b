/** The flags and the report of the commands that write certificates. */
import { Flags } from '@oclif/core';
import type { WrittenFile } from './certificate-directory.ts';
import { countFlag } from '../input/flags.ts';
import type { Report } from '../output/output.ts';

const DAYS = 365;
const DAYS_MAX = 3650;

export const certificateFlags = {
  dir: Flags.string({ summary: 'Directory of the certificate files.', default: 'certs' }),
  name: Flags.string({
    summary: 'Base name of the files, and common name of the certificate.',
    default: 'cluster',
  }),
  host: Flags.string({
    summary: 'Host names and IP addresses (subject alternative names).',
    helpValue: '<host,…>',
    multiple: true,
    delimiter: ',',
  }),
  days: countFlag({ min: 1, max: DAYS_MAX })({ summary: 'Validity period.', default: DAYS }),
};

export function writtenReport(kind: string, files: readonly WrittenFile[]): Report {
  return {
    kind,
    data: { files },
    view: {
      columns: [{ title: 'file' }, { title: 'purpose' }],
      rows: files.map(({ path, meaning }) => [path, meaning]),
    },
    names: files.map(({ path }) => path),
  };
}

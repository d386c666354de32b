import { Args } from '@oclif/core';
import { EXIT } from '../../model/errors.ts';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';

export default class CertShow extends BaseCommand {
  static override summary = 'Inspect certificates and keys, and report mismatches.';
  static override description =
    'Files given together are checked against each other. Exits with 5 if any has a problem.';
  static override examples = [
    '<%= config.bin %> cert show certs',
    '<%= config.bin %> cert show server.pem server.key ca.pem',
  ];
  static override strict = false;
  static override args = {
    files: Args.string({ description: 'Files or directories.', required: true }),
  };
  static override flags = outputFlags;

  async run(): Promise<void> {
    const { argv } = await this.parse(CertShow);
    const { describeFiles } = await import('../../cli/tls/certificate-report.ts');
    const described = describeFiles(argv.map(String));
    await this.print({
      kind: 'CertificateList',
      data: described,
      view: {
        columns: ['file', 'type', 'name', 'hosts', 'expires', 'problem'].map((title) => ({
          title,
        })),
        rows: described.map(({ file, what, name, hosts, until, problem }) => [
          file,
          what,
          name,
          hosts?.join(', '),
          until?.slice(0, 10),
          problem,
        ]),
      },
      names: described.map(({ file }) => file),
    });
    if (described.some(({ problem }) => problem !== undefined)) this.exit(EXIT.unhealthy);
  }
}

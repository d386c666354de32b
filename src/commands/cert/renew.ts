import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { certificateFlags, writtenReport } from '../../cli/tls/certificate-flags.ts';

export default class CertRenew extends BaseCommand {
  static override summary = 'Renew a certificate with a new key, signed by the same CA.';
  static override description =
    'Without --host, the names stay the same. Running processes reload the files without a restart.';
  static override examples = ['<%= config.bin %> cert renew --dir certs'];
  static override flags = { ...certificateFlags, ...outputFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(CertRenew);
    const { renewCertificate } = await import('../../cli/tls/certificate-directory.ts');
    const { dir: directory, name, host: hosts = [], days } = flags;
    const written = await renewCertificate({ directory, name, hosts, days });
    await this.print(writtenReport('CertificateRenewed', written));
  }
}

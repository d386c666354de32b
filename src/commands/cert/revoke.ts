import { join } from 'node:path';
import { Flags } from '@oclif/core';
import { few } from '../../model/few.ts';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { writtenReport } from '../../cli/tls/certificate-flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class CertRevoke extends BaseCommand {
  static override summary = "Revoke a certificate by adding it to the CA's revocation list (CRL).";
  static override description =
    'Processes that have the list as --tls-crl then reject the certificate.';
  static override examples = ['<%= config.bin %> cert revoke certs/billing.crt --dir certs'];
  static override args = { file: textArgument('Certificate file.') };
  static override flags = {
    dir: Flags.string({ summary: 'Directory of the CA.', default: 'certs' }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(CertRevoke);
    const { revokeCertificate } = await import('../../cli/tls/certificate-directory.ts');
    const written = await revokeCertificate(flags.dir, args.file);
    const { ClusterDirectory } = await import('../../cli/setup/cluster-directory.ts');
    const cluster = ClusterDirectory.around(flags.dir, join(this.config.root, '../deploy'));
    const unaware = cluster?.spreadRevocationList().map(({ host }) => host) ?? [];
    if (unaware.length > 0) {
      this.warn(
        `${few(unaware)} will still accept it. Add "tls-crl: ca.crl" to their config files, and repeat this command. To lock a machine out, use cachectl init --remove`,
      );
    }
    await this.print(writtenReport('CertificateRevoked', [written]));
    if (cluster !== undefined)
      this.say("\nCopy each machine's folder there again, and run: sudo ./install.sh");
  }
}

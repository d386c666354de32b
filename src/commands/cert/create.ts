import { Flags } from '@oclif/core';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { certificateFlags, writtenReport } from '../../cli/tls/certificate-flags.ts';

export default class CertCreate extends BaseCommand {
  static override summary = 'Create a TLS certificate, and a CA if there is none.';
  static override description =
    'One certificate can be used by all nodes and meta peers: list their hosts. Loopback ' +
    'addresses are always included. With --client, the certificate is for a client (mTLS) and ' +
    'cannot be used to join the cluster.';
  static override examples = [
    '<%= config.bin %> cert create --dir certs --host n1.example,n2.example,10.0.0.4',
    '<%= config.bin %> cert create --dir certs --name billing --client',
  ];
  static override flags = {
    ...certificateFlags,
    client: Flags.boolean({
      summary: 'Create a client certificate, which cannot join the cluster.',
    }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(CertCreate);
    const { createCertificate } = await import('../../cli/tls/certificate-directory.ts');
    const { dir: directory, name, host: hosts = [], days, client: isOfClient } = flags;
    const written = await createCertificate({ directory, name, hosts, days, isOfClient });
    await this.print(writtenReport('CertificateCreated', written));
    if (isOfClient) return;
    const files = `--tls-cert ${directory}/${name}.crt --tls-key ${directory}/${name}.key --tls-ca ${directory}/ca.crt`;
    this.say(`\nStart nodes and meta peers with: ${files}`);
  }
}

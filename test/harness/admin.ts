/** Calls an admin operation as the CLI would, without starting a process. */
import { AdminClient } from '../../src/cli/admin/admin-client.ts';
import type { ClusterTarget } from '../../src/cli/admin/cluster-target.ts';
import type { OperationInput, OperationName, OperationOutput } from '../../src/meta/admin/index.ts';

/** Long enough for an election on a busy machine. */
const ASK_MS = 60_000;

/** @throws {CachectlError} */
export async function askPeers<Name extends OperationName>(
  { addresses, token, tlsCa }: Pick<ClusterTarget, 'addresses'> & Partial<ClusterTarget>,
  name: Name,
  input: OperationInput<Name>,
): Promise<OperationOutput<Name>> {
  const client = new AdminClient({ addresses, token, tlsCa }, ASK_MS);
  try {
    return await client.ask(name, input);
  } finally {
    client.close();
  }
}

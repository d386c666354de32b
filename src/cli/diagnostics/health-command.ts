/** What `status` and `doctor` share: they also report on a cluster that has no meta leader. */
import { CachectlError, EXIT } from '../../model/errors.ts';
import type { ClusterStatus } from '../../meta/admin/index.ts';
import { AdminCommand, adminFlags, timeoutOf } from '../admin/admin-command.ts';
import { targetOf } from '../admin/cluster-target.ts';
import { addresses } from '../input/kinds.ts';
import { flagsOf, readSettings, setting } from '../input/settings.ts';
import { rememberNodes } from './known-nodes.ts';

const settings = {
  nodes: setting(
    addresses,
    undefined,
    'Addresses of all nodes, to ask if no meta leader answers. Default: the nodes that a meta peer knows, or that were seen last.',
  ),
};

export const healthFlags = { ...flagsOf(settings), ...adminFlags };

export abstract class HealthCommand extends AdminCommand {
  /** @throws {CachectlError} if no leader answers; the error says whether the cache is serving */
  protected async askStatus(flags: Readonly<Record<string, unknown>>): Promise<ClusterStatus> {
    const target = targetOf(flags);
    const { nodes } = readSettings(settings, { flags, environment: process.env });
    try {
      const status = await this.ask(flags, 'cluster.status', {});
      rememberNodes(target, status);
      return status;
    } catch (error) {
      if (!(error instanceof CachectlError) || error.exitCode !== EXIT.unreachable) throw error;
      const { withCacheState } = await import('./outage.ts');
      throw await withCacheState(error, target, nodes, timeoutOf(flags));
    }
  }
}

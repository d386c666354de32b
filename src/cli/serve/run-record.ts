import { formatAddress } from '../../model/index.ts';
import type { Address, Log } from '../../base/runtime/index.ts';
import { beginRun, runRecordPath, type RunRecord } from '../../base/runtime/node/run-record.ts';

const MESSAGES = {
  killed: 'the previous process was killed',
  'out-of-memory': 'the previous process was killed, probably out of memory',
} as const;

/**
 * Logs an unclean exit of the previous process at this address. With port 0 there is no previous
 * process to identify.
 */
export async function recordRun(role: string, address: Address, log: Log): Promise<RunRecord> {
  if (address.port === 0) return { death: undefined, end: async () => undefined };
  const name = `${role}-${formatAddress(address)}`.replaceAll(/[^\w.-]/g, '_');
  const record = await beginRun(runRecordPath(name));
  if (record.death !== undefined) log.write('warn', MESSAGES[record.death]);
  return record;
}

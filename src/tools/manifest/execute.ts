/** Executes a plan. Tenants are changed in parallel, so that the leader can batch commits. */
import { CachectlError, plural } from '../../model/index.ts';
import { changesOf, type Ask, type Change, type Plan } from './change.ts';
import { inParallel } from './in-parallel.ts';
import { formatPlace } from './problems.ts';

/**
 * @param onProgress called with the number of changes applied so far
 * @throws {CachectlError} the first error of the cluster, with the change that caused it
 */
export async function executePlan(
  plan: Plan,
  ask: Ask,
  onProgress: (applied: number) => void,
): Promise<void> {
  let applied = 0;
  let failed: Change | undefined;
  try {
    for (const stage of plan) {
      await inParallel(stage, async (sequence) => {
        for (const change of sequence) {
          if (failed !== undefined) return;
          try {
            await change.execute(ask);
          } catch (error) {
            if (failed !== undefined) return;
            failed = change;
            throw error;
          }
          onProgress(++applied);
        }
      });
    }
  } catch (error) {
    if (failed === undefined || !(error instanceof CachectlError)) throw error;
    const { action, kind, name, place } = failed;
    const where = place === undefined ? '' : `${formatPlace(place)}: `;
    const total = changesOf(plan).length;
    const progress = `Applied ${applied} of ${plural(total, 'change')}. To continue, apply again.`;
    throw new CachectlError(
      error.code,
      `${where}cannot ${action} ${kind} ${name}: ${error.message}`,
      {
        hint: error.hint === undefined ? progress : `${error.hint}\n  ${progress}`,
        details: { ...error.details, applied, total },
      },
    );
  }
}

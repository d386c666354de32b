/** Each command's expensive requests, in each way of sending them, with the data that they need. */
import { COST_WAYS, costCases, loadRequests, resetRequests } from './costs.ts';
import type { CostCase, Words } from './costs.ts';
import { describeKeys, describeReply, type Ask, type Outcome } from './outcomes.ts';
import { TAG } from './tag.ts';

export interface Trial {
  readonly title: string;
  readonly each: CostCase;
  readonly requests: readonly Words[];
  /** Its keys, and the last of those that a long request adds. */
  readonly keys: readonly string[];
  /** Replaces all data with the values of its keys. */
  readonly setUp: readonly Words[];
}

export function trialsOf(size: number): Trial[] {
  return [...costCases(size, size)].flatMap(([type, cases]) => {
    const load = [...loadRequests(type, size)];
    // The replies of `OBJECT` depend on the policy.
    return cases
      .filter(({ title }) => !title.startsWith('object'))
      .flatMap((each) => {
        const words = each.words();
        const last = words.findLast((word) => typeof word === 'string' && word.startsWith(TAG));
        const keys = [...new Set([...each.keys, String(last)])];
        const setUp = [...load, ...resetRequests(each)];
        return Object.entries(COST_WAYS).flatMap(([way, requestsOf]) => {
          const requests = requestsOf(words, each.keys);
          const title = `${each.title}, ${way}`;
          return requests.length === 0 ? [] : [{ title, each, requests, keys, setUp }];
        });
      });
  });
}

export async function outcomeOf(
  ask: Ask,
  { each, requests, keys, setUp }: Trial,
): Promise<Outcome> {
  await ask(setUp);
  const reply = describeReply(each, await ask(requests));
  return { reply, keys: await describeKeys(ask, each, keys) };
}

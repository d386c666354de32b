import { expect, test } from 'vitest';
import { startNode } from '../../test/harness/cachectl.ts';
import { patternBytes, sizeSweep } from '../../test/harness/size-sweep.ts';
import { connect } from './connect.ts';

test('values of any size come back intact from a real node', async () => {
  await using node = await startNode();
  await using cache = await connect({ seeds: [node.address], timeout: '30s' });
  for (const size of sizeSweep(1, 8 * 1024 ** 2)) {
    const value = patternBytes(size);
    await cache.set('key', value);
    const read = await cache.get('key');
    expect(read !== undefined && value.equals(read), `${size} bytes`).toBe(true);
  }
});

/** Scans one node for the keys with a prefix, in pages, so that it serves other clients meanwhile. */
import { CachectlError } from '../model/errors.ts';
import { type Reply, isList } from '../base/resp/index.ts';
import type { Address } from '../base/runtime/index.ts';
import { type Router } from './nodes/index.ts';

const COUNT = '1000';
const DONE = '0';

export async function* keysOf(
  router: Router,
  node: Address,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<Uint8Array[]> {
  const pattern = `${prefix.replaceAll(/[\\*?[\]]/g, String.raw`\$&`)}*`;
  let cursor = DONE;
  do {
    const args = ['SCAN', cursor, 'MATCH', pattern, 'COUNT', COUNT];
    const reply = await new Promise<Reply>((resolve, reject) => {
      router.callNode(node, args, timeoutMs, resolve, reject);
    });
    const [next, keys] = isList(reply) ? reply : [];
    if (!(next instanceof Uint8Array) || !isList(keys)) {
      throw new CachectlError('ERR_CACHECTL_SERVER', 'the node sent an invalid reply to SCAN');
    }
    cursor = Buffer.from(next).toString();
    yield keys.filter((key) => key instanceof Uint8Array);
  } while (cursor !== DONE);
}

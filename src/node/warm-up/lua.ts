import { Sandbox } from '../../base/lua/index.ts';

const MEMORY_BYTES = 16 * 1024 * 1024;

/** Loads and starts the Lua interpreter once. The first script would stall all tenants for 40 ms. */
export function warmUpLua(): void {
  const { lua } = new Sandbox({ memoryBytesMax: MEMORY_BYTES, onProgress: () => {} }, () => ({}));
  if (lua.load(Buffer.from('return {tostring(1)}'), '@warm-up')) lua.call(0, 1);
}

/** Constant-time comparison, for secrets. */
export function sameBytes(given: Uint8Array, expected: Uint8Array): boolean {
  let difference = given.length ^ expected.length;
  for (let i = 0; i < given.length; i++) difference |= given[i] ^ expected[i % expected.length];
  return difference === 0;
}

/** Names for the traffic groups and zones that are generated. */

const LENGTH_MAX = 16;
/** Leaves space for a number. */
const STEM_LENGTH = 12;

/** A valid group name like `wanted` that is not in `taken`, to which it is added. */
export function unusedName(wanted: string, taken: Set<string>): string {
  const valid = wanted.replaceAll('_', '-').replace(/^\d/, 'n$&').slice(0, LENGTH_MAX);
  let name = valid;
  for (let number = 2; taken.has(name); number++) name = `${valid.slice(0, STEM_LENGTH)}-${number}`;
  taken.add(name);
  return name;
}

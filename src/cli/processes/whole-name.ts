/** Names of the processes that serve as one node: `n1-p1`, `n1-p2` and so on are `n1`. */

const PART = /^(.+)-p\d+$/;

/** @param number from 1 */
export const partName = (whole: string, number: number): string => `${whole}-p${number}`;

/** The node that a process is a part of; its own name where it is none. */
export const wholeName = (name: string): string => PART.exec(name)?.[1] ?? name;

/** Those that are meant by a name: a node, or all processes of one. */
export function meantBy<Node extends { readonly name: string; readonly id: string }>(
  text: string,
  nodes: readonly Node[],
): readonly Node[] {
  const own = nodes.filter(({ name, id }) => name === text || id === text);
  return own.length > 0 ? own : nodes.filter(({ name }) => wholeName(name) === text);
}

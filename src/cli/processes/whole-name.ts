/** The process names of a multi-process node: `n1-p1`, `n1-p2` and so on belong to `n1`. */

const PART = /^(.+)-p\d+$/;

/** @param number from 1 */
export const partName = (whole: string, number: number): string => `${whole}-p${number}`;

/** The name of the node that a process belongs to; any other name is returned unchanged. */
export const wholeName = (name: string): string => PART.exec(name)?.[1] ?? name;

/** The nodes that a name or id refers to: one node, or all processes of one. */
export function nodesNamed<Node extends { readonly name: string; readonly id: string }>(
  text: string,
  nodes: readonly Node[],
): readonly Node[] {
  const own = nodes.filter(({ name, id }) => name === text || id === text);
  return own.length > 0 ? own : nodes.filter(({ name }) => wholeName(name) === text);
}

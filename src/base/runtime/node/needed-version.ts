/** @throws {Error} if Node's major version is below `majorMin`. */
export function needNode(majorMin: number, what: string, hint = ''): void {
  const major = Number(process.versions.node.split('.')[0]);
  if (major >= majorMin) return;
  throw new Error(`${what} needs Node ${majorMin} or newer, and this is ${process.version}${hint}`);
}

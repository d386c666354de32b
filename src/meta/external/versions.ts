/** Rejects store releases that lose acknowledged writes or lack required features. Pure. */

type Version = readonly [major: number, minor: number, patch: number];

/** @returns why this release is unsupported; undefined if it is supported or unrecognized */
export function faultOfVersion(kind: 'etcd' | 'ZooKeeper', text: string): string | undefined {
  const [, major, minor, patch] = /(\d+)\.(\d+)\.(\d+)/.exec(text) ?? [];
  if (major === undefined) return undefined;
  const version: Version = [Number(major), Number(minor), Number(patch)];
  const name = `${kind} ${version.join('.')}`;
  if (isBefore(version, [3, 4, 0])) return `${name} is too old: update it to 3.4 or later`;
  // https://github.com/etcd-io/etcd/blob/main/CHANGELOG/CHANGELOG-3.5.md
  const losesData =
    kind === 'etcd' && !isBefore(version, [3, 5, 0]) && isBefore(version, [3, 5, 3]);
  return losesData
    ? `${name} can lose acknowledged writes: update its members to a later release`
    : undefined;
}

function isBefore(one: Version, other: Version): boolean {
  const at = one.findIndex((part, index) => part !== other[index]);
  return at >= 0 && one[at] < other[at];
}

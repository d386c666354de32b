/** Keys that contain this hash tag are in the shard that `ClusterShape.switchShard` moves. */
export const TAG = '{t}';

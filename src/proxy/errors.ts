/** Error replies that several files use. */
export const ERRORS = Object.freeze({
  apart:
    "CROSSSLOT Keys in request don't hash to the same slot: use a common hash tag, such as {user:1} in {user:1}:name, or log in to a one-shard namespace: cachectl namespace create TENANT NAME --one-shard",
  batchApart:
    "CROSSSLOT Keys in request don't hash to the same slot: use a common hash tag or, if this transaction need not be atomic, add this tenant or namespace to the proxy's --split-batches",
  readOnly: "READONLY You can't write against a read only replica.",
  noCluster: 'ERR This instance has cluster support disabled',
});

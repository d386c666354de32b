/**
 * The cluster's domain model, shared by nodes, meta peers, proxies and clients. Pure.
 *
 * A key hashes to a slot, slots are grouped into shards, and the shard map assigns each shard a
 * primary and replicas under an epoch that only increases. The map, nodes, tenants and other
 * records are JSON in the metadata store, defined here by schemas. The leader pushes them to nodes,
 * which report back in heartbeats. The leader's calculations (placement, quota shares, rollouts)
 * are here too, free of I/O.
 *
 * Releases can be mixed during an upgrade: readers ignore unknown fields, and anything that an
 * earlier release would misread is gated on the feature version.
 *
 * Start with `shard-map.ts`, `wire.ts` (the protocol) and `metadata-keys.ts` (the stored records).
 */
export * from './access-rules.ts';
export * from './admin-token.ts';
export * from './audit-event.ts';
export * from './boot-id.ts';
export * from './certificate-dates.ts';
export * from './cluster-settings.ts';
export * from './config-document.ts';
export * from './connect-rules.ts';
export * from './cross-slot.ts';
export * from './data-path.ts';
export * from './errors.ts';
export * from './event-classes.ts';
export * from './features.ts';
export * from './few.ts';
export * from './function-library.ts';
export * from './guardrail.ts';
export * from './health.ts';
export * from './heartbeat-changes.ts';
export * from './hit-curve.ts';
export * from './hot-key-record.ts';
export * from './id-schemas.ts';
export * from './ids.ts';
export * from './interruptions.ts';
export * from './latency-bounds.ts';
export * from './live-settings.ts';
export * from './load-history.ts';
export * from './login-attempts.ts';
export * from './loopback.ts';
export * from './loss.ts';
export * from './map-changes.ts';
export * from './memory-shares.ts';
export * from './metadata-keys.ts';
export * from './metric.ts';
export * from './move-phase.ts';
export * from './move.ts';
export * from './newer.ts';
export * from './node-record.ts';
export * from './objective.ts';
export * from './placement/index.ts';
export * from './priority.ts';
export * from './quantities.ts';
export * from './quota-shares.ts';
export * from './revocation.ts';
export * from './receipt.ts';
export * from './replicas-needed.ts';
export * from './restore.ts';
export * from './rollout-gates.ts';
export * from './rollout.ts';
export * from './rule-names.ts';
export * from './secret-hash.ts';
export * from './secret-history.ts';
export * from './shard-map.ts';
export * from './shard-split.ts';
export * from './slots.ts';
export * from './suggest.ts';
export * from './tenant-fields.ts';
export * from './tenant-load.ts';
export * from './tenant-rollout.ts';
export * from './tenant.ts';
export * from './timing.ts';
export * from './trace.ts';
export * from './usage-record.ts';
export * from './user.ts';
export * from './warm-restart.ts';
export * from './wire.ts';
export * from './witnesses.ts';
export * from './work-report.ts';
export * from './workload.ts';

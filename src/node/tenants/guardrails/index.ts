/**
 * Guardrails: operator-defined limits on a namespace's requests, connections and TTLs.
 *
 * The meta leader pushes rules for tenants and namespaces; a namespace's own override its tenant's.
 * Admission applies the request and connection rules, and writes apply the TTL rules. Every
 * violation is counted and reported to the leader with an example. Only in `enforce` mode is the
 * request refused or its TTL changed.
 *
 * Start with `guardrails.ts`, then `request-rules.ts`.
 */
export { Guardrails } from './guardrails.ts';

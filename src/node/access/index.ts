/**
 * ACL users and their permissions.
 *
 * The meta leader pushes all users to every node, which compiles their rules against its command
 * table. Admission then checks each request of a restricted user. A change applies to open
 * connections at once, and a user whose rules a node cannot parse is denied all access there.
 *
 * Start with `access.ts`, then `users.ts`.
 */
export type { Denial } from './access.ts';
export { Users, type KnownUser } from './users.ts';

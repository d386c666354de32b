/**
 * ACL users and their permissions.
 *
 * The meta leader pushes all users to every node, which compiles their rules against its command
 * table. Admission then checks each request of a restricted user. A change applies to open
 * connections at once, and a user whose rules a node cannot parse is denied all access there.
 *
 * Start with `access.ts`. `auth/users.ts` applies the pushes.
 */
export type { Denial, KnownUser } from './access.ts';

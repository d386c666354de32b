/**
 * Scenarios of a service: a cluster, tenants, traffic, an origin, what goes wrong, and what is
 * expected all the same, in one file that its team writes.
 *
 * Reading order:
 * - The file: `schema.ts` with `fields.ts`, `drill-fields.ts`, `kinds.ts`, `steps/` (the timeline), `limits.ts`, and `checks.ts` with
 *   `traffic-checks.ts` and `problem.ts`;
 *   `service-file.ts` (how it is read), `json-schema.ts` (for editors).
 * - What the simulator runs: `compile.ts` with `operation.ts` and `topology.ts`.
 * - The cluster: `cast.ts`, `provision.ts`, `proxies.ts`, `operator.ts`, and `world.ts`, which joins all parts.
 * - Its clients: `clients.ts` builds them from `client.ts`, `traffic.ts` and `transport.ts`. They are
 *   `sdk-client.ts`, `plain-client.ts` with `sessions.ts`, and `producer.ts` and `worker.ts` with `jobs.ts`.
 * - How it is judged: `recorder.ts`, `measures.ts`, `expectation.ts`.
 * - How it is shown: `record.ts`, `series.ts`, `plots.ts` (on a terminal), and `page/page.ts` (for
 *   browsers) with `page/lanes.ts`, `page/lines.ts`, `page/scale.ts`, `page/style.ts` and `page/markup.ts`.
 * - Scenarios in tests: `simulate.ts`, `arbitrary.ts`, and `explore.ts`, which looks for those that fail.
 */
export { compile, SERVICE_WORLD } from './compile.ts';
export { explore, type Explored } from './explore.ts';
export { serviceFileJsonSchema } from './json-schema.ts';
export { readServiceFile } from './service-file.ts';
export { page, type Shown } from './page/page.ts';
export { plots } from './plots.ts';
export { recordRun, type Recorded } from './record.ts';
export { SERVICE_FILE_VERSION, type ServiceFile } from './schema.ts';
export { serviceWorld } from './world.ts';

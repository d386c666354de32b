/**
 * Service scenarios: one file describes a cluster, its tenants, traffic, an origin, a timeline of
 * faults, and the expectations that must hold.
 *
 * A file is validated, then compiled for a seed into the simulator's processes, faults and
 * operations. The world runs the production cluster with generated clients and records every call,
 * command and load. Expectations, plots and reports are computed from that record alone, and the
 * same file and seed always give the same record.
 *
 * Start with `schema.ts` (the file), `world.ts` (the run) and `measures.ts` (the results).
 */
export { compile, SERVICE_WORLD } from './compile.ts';
export { explore, type Explored } from './explore.ts';
export { serviceFileJsonSchema } from './json-schema.ts';
export { readServiceFile } from './service-file.ts';
export { page, type Shown } from './page/page.ts';
export { plots } from './plots.ts';
export { recordRun, type Recorded } from './record.ts';
export { SERVICE_FILE_VERSION, type ServiceFile } from './schema.ts';
export { coverageWarnings, loadWarnings } from './warnings.ts';
export { serviceWorld } from './world.ts';

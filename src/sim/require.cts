/**
 * `require('cachectl/sim')`. The simulator must see the real `process` and module loader, so it is
 * loaded by Node.js itself, also when Jest loads this file into a sandbox of its own.
 */
const real: unknown = process.getBuiltinModule('node:vm').runInThisContext('process');
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the main context's own global
const load: (path: string) => { useRealm(realm: object): void } = (real as NodeJS.Process)
  .getBuiltinModule('node:module')
  .createRequire(__filename);

module.exports = load('./index.js');
load('./scenarios/instances/sandbox/realms.js').useRealm(globalThis);

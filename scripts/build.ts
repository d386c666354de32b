/** `npm run build`: the command line in `program`, the library in `dist`, and the packages in `build`. */
import { join } from 'node:path';
import { buildPackages } from './packages.ts';
import { buildProgram } from './program.ts';

const root = join(import.meta.dirname, '..');

await buildProgram(join(root, 'program'));
await buildPackages(root);

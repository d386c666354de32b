/**
 * `node scripts/bootstrap.js FILE ARGUMENTS…` runs FILE on the Node.js that the project pins.
 *
 * Every npm script starts here, so each works on a fresh clone. This file runs on Node 18 or later,
 * and first installs the packages if they are missing or differ from the lockfile. It reports its
 * progress on stderr.
 */
import { delimiter, dirname } from 'node:path';
import { launch } from '../bin/launch.js';
import { installPackages, projectNode } from './install.js';

installPackages();
launch(projectNode, process.argv.slice(2), {
  ...process.env,
  PATH: `${dirname(projectNode)}${delimiter}${process.env['PATH']}`,
});

/**
 * Colours for people, from chalk, which knows what each terminal can show. `chalk` is for standard
 * output, `chalkStderr` for standard error. NO_COLOR wins over all else. A command that colours a word
 * or two does so by `paint.ts`.
 */
import chalk, { chalkStderr } from 'chalk';

if (process.env['NO_COLOR']) {
  chalk.level = 0;
  chalkStderr.level = 0;
}

export { chalk, chalkStderr };

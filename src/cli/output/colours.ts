/**
 * Terminal colours from chalk, which detects what each stream supports: `chalk` for stdout and
 * `chalkStderr` for stderr. NO_COLOR takes precedence over everything else. To colour only a word
 * or two, use `paint.ts`.
 */
import chalk, { chalkStderr } from 'chalk';

if (process.env['NO_COLOR']) {
  chalk.level = 0;
  chalkStderr.level = 0;
}

export { chalk, chalkStderr };

/** Imported first: on an older Node.js, runs would fail with errors that look like violations. */
import { needNode } from '../base/runtime/node/needed-version.ts';

needNode(
  24,
  "'cachectl/sim'",
  '. Upgrade Node.js. With the full package, npm scripts and `npx node` run its own Node.js',
);

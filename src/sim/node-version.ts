/** Imported first: on an older Node.js, runs would fail with errors that look like violations. */
import { needNode } from '../base/runtime/node/needed-version.ts';

needNode(
  24,
  "'cachectl/sim'",
  '. Use an npm script or `npx node`: they run the Node.js that comes with cachectl',
);

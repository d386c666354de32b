/** Imported first, so that an unsupported Node.js version fails with a clear message. */
import { needNode } from '../base/runtime/node/needed-version.ts';

needNode(20, "The client of 'cachectl'");

/** Loaded before all else: on an older Node runs would end in errors that look like findings. */
import { needNode } from '../base/runtime/node/needed-version.ts';

needNode(24, "'cachectl/sim'");

/** Features in the production shape, on one cluster. Tests that restart processes come last. */
import { describe } from 'vitest';
import { shareShape } from './shared-shape.ts';

shareShape();

describe('full quotas', async () => void (await import('./full-quotas.ts')));
describe('batches', async () => void (await import('./batches.ts')));
describe('streams', async () => void (await import('./streams.ts')));
describe('large elements', async () => void (await import('./large-elements.ts')));
describe('functions', async () => void (await import('./functions.ts')));

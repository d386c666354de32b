import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Runs two full collections, since the first frees some objects late. */
export function collect(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc(); gc();');
}

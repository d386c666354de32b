/** Makes `examples/service` use this checkout's client and the trial's database. */
import { registerHooks } from 'node:module';

const REPLACED = new Map([
  ['./database.js', './database.ts'],
  ['@cachectl/client', '../../src/sdk/connect.ts'],
]);

registerHooks({
  resolve(specifier, context, next) {
    const place = REPLACED.get(specifier);
    if (place === undefined || context.parentURL?.includes('/try-service/')) {
      return next(specifier, context);
    }
    return { url: new URL(place, import.meta.url).href, shortCircuit: true };
  },
});

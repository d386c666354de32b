/** A child process of `seed-pool.ts`. It runs the seeds that it is sent, one after another. */
import { on } from 'node:events';
import { Source } from '../scenario-source.ts';
import { readOptions, settingsOf } from './options.ts';
import { runSeed } from './run.ts';
import type { SeedJob } from './seed-pool.ts';
import { readWithInstances } from './simulate-service.ts';

async function serve(): Promise<void> {
  const messages = on(process, 'message');
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- sent by `seed-pool.ts`
  const [{ name, text, options: given }] = (await messages.next()).value as [SeedJob];
  const options = await readOptions(given);
  const read = readWithInstances(new Source(text, name), options.without);
  const settings = settingsOf(options, read.service);
  for await (const [seed] of messages) {
    process.send?.((await runSeed(read, settings, Number(seed))).outcome);
  }
}

process.on('disconnect', () => process.exit());
void serve();

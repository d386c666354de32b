/**
 * A client process that keeps a number of calls in flight for a given time, and reports the
 * completed calls and its CPU time.
 */
import { z } from 'zod';
import { CONTENDERS } from './sdk-contenders.ts';

const orderSchema = z.object({
  verb: z.enum(['get', 'set']),
  ms: z.number(),
  inFlight: z.number(),
  keys: z.number(),
  valueBytes: z.number(),
});
export type Order = z.infer<typeof orderSchema>;

export const sampleSchema = z.object({ callsPerSecond: z.number(), cpuUs: z.number() });
export type Sample = z.infer<typeof sampleSchema>;

export function keyOf(number: number): string {
  return `key:${number}`;
}

if (process.send !== undefined) {
  const [, , name, port] = process.argv;
  const client = await CONTENDERS[name](Number(port));
  process.on('message', (message) => void answer(orderSchema.parse(message)));
  process.send('ready');

  const answer = async ({ verb, ms, inFlight, keys, valueBytes }: Order): Promise<void> => {
    const value = 'v'.repeat(valueBytes);
    const names = Array.from({ length: keys }, (_, number) => keyOf(number));
    const cpu = process.cpuUsage();
    const startedMs = performance.now();
    let isOver = false;
    let calls = 0;
    const caller = async (first: number): Promise<void> => {
      for (let at = first; !isOver; at = (at + inFlight) % keys) {
        const reply = await (verb === 'get' ? client.get(names[at]) : client.set(names[at], value));
        if (reply === null || reply === undefined) throw new Error(`${verb} answered nothing`);
        calls++;
      }
    };
    setTimeout(() => (isOver = true), ms);
    await Promise.all(Array.from({ length: inFlight }, (_, first) => caller(first)));
    const seconds = (performance.now() - startedMs) / 1000;
    const { user, system } = process.cpuUsage(cpu);
    process.send?.({ callsPerSecond: calls / seconds, cpuUs: (user + system) / calls });
  };
}

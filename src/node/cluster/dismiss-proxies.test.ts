/** A proxy is told to resend exactly if none of its unanswered requests has begun, or ever will. */
import { expect, test } from 'vitest';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';
import { CLOSING_NOTICE } from '../routing/proxied.ts';
import { dismissProxies } from './dismiss-proxies.ts';

const SCRIPT = ['EVAL', "for i = 1, 20000 do redis.call('SET', KEYS[1], i) end", '1', '{a}long'];
const WRITES = {
  'a command': [['INCR', '{a}n']],
  'a transaction': [['MULTI'], ['INCR', '{a}n'], ['EXEC']],
  'a script': [['EVAL', "redis.call('INCR', KEYS[1])", '1', '{a}n']],
};
const OBSTACLES = { 'a lock': SCRIPT, 'a pause': ['CLIENT', 'PAUSE', '100', 'WRITE'] };

for (const [obstacle, first] of Object.entries(OBSTACLES)) {
  test.each(Object.entries(WRITES))(`%s that waits for ${obstacle} can be resent`, (_, write) => {
    const world = new TenantWorld({ tickUs: 20 });
    const [ahead, behind] = [world.link('proxy'), world.link('proxy')];
    const reader = world.client('shop');
    (first === SCRIPT ? ahead : world.client()).send(first);
    world.run(3);
    behind.send(...write);
    const { sessions } = world.cacheNode;
    world.until(() => [...sessions.values()].some(({ isBlocked }) => isBlocked));
    const dismiss = (): void => void dismissProxies(sessions.values(), 4);
    world.simulation.step(world.process('node'), 'test', dismiss);
    world.run(200);
    reader.replies.length = 0;
    reader.send(['GET', '{a}n']);
    world.until(() => reader.replies.length > 0, 20_000);
    const notified = [ahead, behind].map((it) => it.received.join('').includes(CLOSING_NOTICE));
    expect(notified).toEqual([first !== SCRIPT, true]);
    expect(reader.received.at(-1)).toBe('$-1\r\n');
  });
}

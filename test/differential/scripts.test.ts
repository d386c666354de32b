import { expect, test } from 'vitest';
import { EFFORT, runs } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { heavyScripts, scriptsOfCalls } from './script-calls.ts';
import { checkScripts, ScriptServers } from './script-servers.ts';

test.skipIf(redisServerIsMissing())(
  'random library calls give the same result or the same kind of error',
  async () => {
    await using servers = await ScriptServers.start();
    await checkScripts(servers, scriptsOfCalls, { numRuns: runs(400) * EFFORT });
    await checkScripts(servers, heavyScripts, { numRuns: runs(8) * EFFORT });
    expect(await servers.compare({ script: 'return 1 / 0 > 1', isEndless: false })).toBeUndefined();
  },
);

/** Dispatches the commands that no key routes: they ask several nodes, or other proxies. */
import type { Call, Command, NodeParts, RemoteHandling } from '../node/index.ts';
import type { Config } from './config.ts';
import type { FanOuts } from './fan-outs.ts';
import { joinFunctionStats } from './joined-reply.ts';
import type { NearCaches } from './near-caches.ts';
import type { OtherProxies } from './other-proxies.ts';
import type { Scripts } from './scripts.ts';

type KeyedHandling =
  | 'key'
  | 'near-cache'
  | 'slot'
  | 'shards'
  | 'script'
  | 'blocking'
  | 'lease'
  | 'watch';

interface Parts {
  readonly node: Pick<NodeParts, 'nowMs'>;
  readonly fanOuts: FanOuts;
  readonly proxies: OtherProxies;
  readonly config: Config;
  readonly scripts: Scripts;
  readonly nears: NearCaches;
}

export class KeylessCommands {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  ask(
    call: Call,
    command: Command,
    handling: Exclude<RemoteHandling, KeyedHandling | 'refused'>,
  ): void {
    const { fanOuts, proxies, config, scripts } = this.#parts;
    switch (handling) {
      case 'wait':
        fanOuts.wait(call, command);
        return;
      case 'scan':
        fanOuts.scan(call);
        return;
      case 'randomkey':
        fanOuts.randomKey(call);
        return;
      case 'channels':
        fanOuts.channels(call, command);
        return;
      case 'info':
        fanOuts.info(call, proxies.siblings);
        return;
      case 'slowlog':
        fanOuts.slowLog(call, command);
        return;
      case 'config-get':
        config.get(call, command);
        return;
      case 'config-set':
        config.set(call, command);
        return;
      case 'config-resetstat':
        config.resetStatistics(call, command);
        return;
      case 'script-load':
        scripts.load(call, command);
        return;
      case 'script-exists':
        scripts.exists(call, command);
        return;
      case 'script-flush':
        scripts.flush(call, command);
        return;
      case 'clients':
      case 'client-list':
        proxies.askAboutClients(call, command);
        return;
      case 'publish':
        proxies.publish(call, command);
        return;
      case 'kill':
        fanOuts.askScripts(call, command);
        return;
      case 'function-stats':
        fanOuts.askScripts(call, command, { join: joinFunctionStats });
        return;
      case 'fan-out':
        if (command.isWrite) this.#writeAll(call, command);
        else fanOuts.askAll(call, command);
    }
  }

  #writeAll(call: Call, command: Command): void {
    const { fanOuts, nears } = this.#parts;
    nears.wroteAll(call.nowMs, call.session);
    fanOuts.askAll(call, command);
  }
}

/** A cluster of real processes that grows and changes by the commands that a drill prints. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { cachectl, startCachectl, type Started } from '../../test/harness/cachectl.ts';
import { freePort } from '../../test/harness/redis-server.ts';
import { until } from '../../test/harness/until.ts';

type Role = 'meta' | 'node' | 'proxy';

interface Member {
  readonly role: Role;
  readonly name: string;
  readonly port: number;
  args: readonly string[];
  process: Started;
}

const PREFIXES = { meta: 'm', node: 'n', proxy: 'x' } as const;
const created = z.object({ data: z.object({ secret: z.string() }) });

export const addressOf = ({ port }: { readonly port: number }): string => `127.0.0.1:${port}`;

export class Lab implements AsyncDisposable {
  readonly directory = mkdtempSync(join(tmpdir(), 'cachectl-remedies-'));
  /** The ports of the meta peers. */
  readonly metaPorts: number[] = [];
  /** Ends the traffic. */
  readonly #stop = new AbortController();
  readonly #members: Member[] = [];
  readonly #removed = new Set<Member>();

  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  get #meta(): string {
    return this.metaPorts.map((port) => addressOf({ port })).join(',');
  }

  all(role: Role): Member[] {
    return this.#members.filter((own) => own.role === role && !this.#removed.has(own));
  }

  /** Starts one meta peer for each entry of `places`, which holds its flags. */
  async found(places: readonly string[], flags: string): Promise<void> {
    while (this.metaPorts.length < places.length) this.metaPorts.push(await freePort());
    const peers = this.metaPorts.map((port, i) => `m${i + 1}=${addressOf({ port })}`).join(',');
    for (const [i, place] of places.entries()) {
      const own = `--name NAME --listen ADDRESS --data-dir DIRECTORY --peers ${peers} --shards 6`;
      await this.start('meta', `${own} ${flags} ${place}`, this.metaPorts[i]);
    }
  }

  /** Without `--machine`, the process counts as being on a machine of its own. */
  async start(role: Role, flags: string, fixedPort?: number): Promise<Member> {
    const name = `${PREFIXES[role]}${this.#members.filter((own) => own.role === role).length + 1}`;
    const port = fixedPort ?? (await freePort());
    const defaults = {
      '--name': 'NAME',
      '--listen': 'ADDRESS',
      '--machine': `host-${name}`,
      ...(role !== 'meta' && { '--meta': 'META' }),
      ...(role === 'node' && { '--memory': '32mb' }),
    };
    const missing = Object.entries(defaults).filter(([flag]) => !flags.includes(`${flag} `));
    const given = [...flags.split(' ').filter(Boolean), ...missing.flat()];
    const args = [role, 'start', ...this.#fill(given, { name, port })];
    const member = { role, name, port, args, process: startCachectl(args) };
    this.#members.push(member);
    await member.process.line(/ serves /);
    return member;
  }

  #fill(
    args: readonly string[],
    member: { readonly name: string; readonly port: number },
  ): string[] {
    const values = new Map([
      ['META', this.#meta],
      ['NAME', member.name],
      ['ADDRESS', addressOf(member)],
      ['DIRECTORY', join(this.directory, member.name)],
    ]);
    return args.map((arg) => values.get(arg) ?? arg);
  }

  /** Runs a command of the admin client, which must succeed. */
  async run(command: string): Promise<string> {
    const args = [...command.split(' '), '--meta', this.#meta, '--timeout', '60s'];
    const { exit, out, stderr: message } = await cachectl(args);
    if (exit !== 0) throw new Error(`cachectl ${command} exited with ${exit}: ${message}`);
    return out;
  }

  async createTenant(name: string, flags = ''): Promise<{ username: string; password: string }> {
    const out = await this.run(`tenant create ${name} --json ${flags}`.trim());
    return { username: name, password: created.parse(JSON.parse(out)).data.secret };
  }

  async untilHealthy(): Promise<void> {
    await until('the cluster is healthy', async () =>
      (await this.run('status')).includes(': healthy'),
    );
  }

  /** Does what a line of a remedy says. Instructions for clients are left to the caller. */
  async apply(line: string): Promise<void> {
    const memory = /^# Restart each node with --memory (\w+)/.exec(line)?.[1];
    if (memory !== undefined) await this.#restartNodes(memory);
    if (line.startsWith('#')) return;
    const [command, comment = ''] = line.replace(/^cachectl /, '').split('  # ');
    const [role, verb, ...flags] = command.split(' ');
    const newest = this.all('meta').at(-1);
    if (verb === 'start' && (role === 'meta' || role === 'node' || role === 'proxy')) {
      await this.start(role, flags.join(' '));
    } else if (role === 'meta' && verb === 'add' && newest !== undefined) {
      await this.run(this.#fill(command.split(' '), newest).join(' '));
      this.metaPorts.push(newest.port);
      await until(
        `${newest.name} votes`,
        async () => !(await this.run('meta peers')).includes('learner'),
      );
    } else if (role === 'meta' && verb === 'remove') {
      const zone = comment.replace('a peer in zone ', '');
      const old = this.all('meta').findLast(({ args }) =>
        args.join(' ').includes(`--zone ${zone} `),
      );
      if (old === undefined) throw new Error(`there is no ${comment}`);
      await this.run(command.replace('OLD_NAME', old.name));
      this.#removed.add(old);
      await old.process[Symbol.asyncDispose]();
    } else {
      await this.run(command);
    }
  }

  async #restartNodes(memory: string): Promise<void> {
    for (const node of this.all('node')) {
      node.process.process.kill('SIGTERM');
      await node.process.ended();
      node.args = node.args.with(node.args.indexOf('--memory') + 1, memory);
      node.process = startCachectl(node.args);
      await node.process.line(/ serves /);
      await this.untilHealthy();
    }
  }

  write(name: string, text: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, text);
    return path;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#members.map(async (own) => own.process[Symbol.asyncDispose]()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

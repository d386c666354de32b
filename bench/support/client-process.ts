/** A child process with one client, which answers each IPC message once. */
import { type ChildProcess, spawn } from 'node:child_process';

export class ClientProcess {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  /** Waits until it reports that it is ready. */
  static async start([command, ...args]: readonly string[]): Promise<ClientProcess> {
    const child = spawn(command, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    const client = new ClientProcess(child);
    await client.#answer();
    return client;
  }

  ask(order: object | number): Promise<unknown> {
    const answer = this.#answer();
    this.#child.send(order);
    return answer;
  }

  kill(): void {
    this.#child.kill();
  }

  #answer(): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error('a client has ended early'));
      this.#child.once('exit', onExit);
      this.#child.once('message', (answer) => {
        this.#child.removeListener('exit', onExit);
        resolve(answer);
      });
    });
  }
}

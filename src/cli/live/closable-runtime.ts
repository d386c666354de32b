/** A runtime whose timers and connections can be ended at once, as a simulated process's are. */
import type { ConnectHandler, Connection, Runtime, Timer } from '../../base/runtime/index.ts';

export class ClosableRuntime {
  readonly runtime: Runtime;
  readonly #timers = new Set<Timer>();
  /** Weak, because closing is not observable here and clients may reconnect for each call. */
  readonly #connections: Array<WeakRef<Connection>> = [];
  isClosed = false;

  constructor(runtime: Runtime) {
    const { timers, network } = runtime;
    const after = (delayMs: number, run: () => void): Timer => {
      const timer = timers.after(delayMs, () => {
        this.#timers.delete(timer);
        run();
      });
      if (this.isClosed) timer.cancel();
      else this.#timers.add(timer);
      const cancel = (): void => {
        this.#timers.delete(timer);
        timer.cancel();
      };
      return { cancel };
    };
    const tracking = (handler: ConnectHandler): ConnectHandler => ({
      onConnect: (connection) => {
        if (this.isClosed) return connection.destroy();
        this.#connections.push(new WeakRef(connection));
        return handler.onConnect(connection);
      },
      onError: (error) => handler.onError(error),
    });
    this.runtime = {
      ...runtime,
      timers: { ...timers, after },
      network: {
        listen: (...given) => network.listen(...given),
        connect: (address, handler) =>
          this.isClosed ? { cancel: () => {} } : network.connect(address, tracking(handler)),
      },
    };
  }

  close(): void {
    this.isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    for (const connection of this.#connections) connection.deref()?.destroy();
  }
}

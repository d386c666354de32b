/** A model of one connection to a single Redis server that holds only strings. */

const OK = '+OK\r\n';

const bulk = (value: string | undefined): string =>
  value === undefined ? '$-1\r\n' : `$${value.length}\r\n${value}\r\n`;

export class StringModel {
  readonly #databases = [new Map<string, string>(), new Map<string, string>()];
  #values = this.#databases[0];

  /** Executes a request, and returns its reply in RESP2. */
  reply([name, ...args]: readonly string[]): string {
    const values = this.#values;
    const [first, second] = args;
    switch (name) {
      case 'SET':
      case 'MSET':
        for (let at = 0; at < args.length; at += 2) values.set(args[at], args[at + 1]);
        return OK;
      case 'GET':
        return bulk(values.get(first));
      case 'APPEND':
        values.set(first, (values.get(first) ?? '') + second);
        return `:${values.get(first)?.length}\r\n`;
      case 'MGET':
        return `*${args.length}\r\n${args.map((key) => bulk(values.get(key))).join('')}`;
      case 'DEL':
        return `:${args.filter((key) => values.delete(key)).length}\r\n`;
      case 'EXISTS':
        return `:${args.filter((key) => values.has(key)).length}\r\n`;
      case 'DBSIZE':
        return `:${values.size}\r\n`;
      case 'SELECT':
        this.#values = this.#databases[Number(first)];
        return OK;
      case 'ECHO':
        return bulk(first);
      default:
        throw new Error(`the model does not know ${name}`);
    }
  }
}

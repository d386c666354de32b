/**
 * Formats metrics as Prometheus text or OpenMetrics. In OpenMetrics, a counter's family name omits
 * the `_total` suffix that its samples have.
 *
 * A serving node is scraped every few seconds for about a thousand samples, so they are formatted
 * directly, without intermediate objects.
 */
export interface TextSample {
  readonly value: number;
  readonly labels: Readonly<Partial<Record<string, string | number>>>;
  /** The series suffix in a histogram or summary, such as `bucket`. */
  readonly part?: string;
}

export interface TextMetric {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly samples: readonly TextSample[];
}

const TOTAL = '_total';
const ESCAPED = /["\\\n]/;

export class MetricsText {
  readonly #isOpen: boolean;
  #text = '';
  #series = '';

  constructor(isOpen: boolean) {
    this.#isOpen = isOpen;
  }

  /** The samples that follow are of this metric. */
  begin({ name, type, help }: Omit<TextMetric, 'samples'>): void {
    const isTotal = type === 'counter' && name.endsWith(TOTAL);
    const family = this.#isOpen && isTotal ? name.slice(0, -TOTAL.length) : name;
    const escapedHelp = help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
    this.#text += `# HELP ${family} ${escapedHelp}\n# TYPE ${family} ${type}\n`;
    this.#series = this.#isOpen && type === 'counter' && !isTotal ? `${name}${TOTAL}` : name;
  }

  add({ value, labels, part }: TextSample): void {
    let within = '';
    for (const name in labels) {
      const label = labels[name];
      if (label === undefined) continue;
      const text = `${name}="${escaped(label)}"`;
      within = within === '' ? text : `${within},${text}`;
    }
    const series = part === undefined ? this.#series : `${this.#series}_${part}`;
    this.#text += `${within === '' ? series : `${series}{${within}}`} ${numberOf(value)}\n`;
  }

  end(): string {
    return this.#isOpen ? `${this.#text}# EOF\n` : this.#text;
  }
}

function escaped(label: string | number): string {
  const text = String(label);
  if (!ESCAPED.test(text)) return text;
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}

function numberOf(value: number): string {
  if (value === Infinity) return '+Inf';
  return value === -Infinity ? '-Inf' : String(value);
}

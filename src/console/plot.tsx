/** A time series plot. Its caption has the latest value, for screen readers. */
import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';

const HEIGHT_PX = 96;

interface Props {
  readonly title: string;
  /** Unix time in seconds. */
  readonly at: readonly number[];
  readonly values: ReadonlyArray<number | null>;
  /** The minimum range of the y axis. */
  readonly top: number;
  /** The time range shown, ending at the latest sample. */
  readonly spanS: number;
  format(value: number): string;
}

export function Plot({ title, at, values, top, spanS, format }: Props) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  useEffect(() => {
    const { current: element } = place;
    if (element === null) return undefined;
    const drawn = new UPlot(optionsOf(element, { top, spanS, format }), [[], []], element);
    plot.current = drawn;
    const sizes = new ResizeObserver(() => {
      drawn.setSize({ width: element.clientWidth, height: HEIGHT_PX });
    });
    sizes.observe(element);
    // The colours come from CSS, so the canvas must be redrawn when the colour scheme changes.
    const darkness = matchMedia('(prefers-color-scheme: dark)');
    const redraw = () => drawn.redraw(false);
    darkness.addEventListener('change', redraw);
    return () => {
      darkness.removeEventListener('change', redraw);
      sizes.disconnect();
      drawn.destroy();
    };
  }, [top, spanS, format]);
  useEffect(() => plot.current?.setData([[...at], [...values]]), [at, values, top, spanS, format]);
  const newest = values.at(-1) ?? null;
  return (
    <figure class="plot">
      <figcaption>
        {title} <strong>{newest === null ? '–' : format(newest)}</strong>
      </figcaption>
      <div ref={place} aria-hidden="true" />
    </figure>
  );
}

function optionsOf(
  element: HTMLElement,
  { top, spanS, format }: Pick<Props, 'top' | 'spanS' | 'format'>,
): UPlot.Options {
  const line = () => getComputedStyle(element).color;
  const text = () => getComputedStyle(element.parentElement ?? element).color;
  const grid = { stroke: () => getComputedStyle(element).borderColor, width: 1 };
  const font = '11px system-ui, sans-serif';
  return {
    width: element.clientWidth,
    height: HEIGHT_PX,
    padding: [6, 4, 0, 0],
    legend: { show: false },
    cursor: { show: false },
    scales: {
      x: { range: (_plot, _first, last) => [last - spanS, last] },
      y: { range: (_plot, _least, most) => [0, Math.max(top, most * 1.1)] },
    },
    series: [{}, { stroke: line, width: 1.5, points: { show: false } }],
    axes: [
      {
        stroke: text,
        grid: { show: false },
        ticks: { show: false },
        size: 18,
        font,
        space: 60,
        values: (_plot, splits) =>
          splits.map((at) => new Date(at * 1000).toTimeString().slice(0, 5)),
      },
      {
        stroke: text,
        grid,
        ticks: { show: false },
        size: 48,
        font,
        space: 28,
        values: (_plot, splits) => splits.map(format),
      },
    ],
  };
}

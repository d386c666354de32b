import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

interface Props {
  readonly title: string;
  /** Shown beside the title. */
  readonly controls?: ComponentChildren;
  readonly children: ComponentChildren;
}

/** A titled section of a page. */
export function Card({ title, controls, children }: Props) {
  const id = useId();
  const heading = <h2 {...{ id }}>{title}</h2>;
  return (
    <section class="card" aria-labelledby={id}>
      {controls === undefined ? heading : <div class="line">{[heading, controls]}</div>}
      {children}
    </section>
  );
}

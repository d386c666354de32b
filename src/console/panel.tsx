import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { Mark, type MarkKind } from './mark.tsx';

interface Props {
  readonly title: string;
  readonly mark: MarkKind;
  readonly state: string;
  readonly close: () => void;
  readonly children: ComponentChildren;
}

/** The details of the selected item. It takes the focus, and Escape returns it. */
export function Panel({ title, mark, state, close, children }: Props) {
  const heading = useRef<HTMLHeadingElement>(null);
  const opener = useRef<Element>(null);
  useEffect(() => {
    opener.current = document.activeElement;
    heading.current?.focus();
  }, []);
  const leave = () => {
    close();
    if (opener.current instanceof HTMLElement) opener.current.focus();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const isInDialog = event.target instanceof Element && event.target.closest('dialog') !== null;
    if (event.key === 'Escape' && !isInDialog) leave();
  };
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-element-interactions -- Escape duplicates the Close button
    <section class="panel" aria-labelledby="panel-title" onKeyDown={onKeyDown}>
      <div class="line">
        <h2 id="panel-title" tabIndex={-1} ref={heading}>
          {title}
        </h2>
        <Mark kind={mark} />
        <span>{state}</span>
        <button type="button" class="end" onClick={leave}>
          Close
        </button>
      </div>
      {children}
    </section>
  );
}

/** A list of labels and values. */
export function Facts({ rows }: { readonly rows: ReadonlyArray<readonly [string, string]> }) {
  return (
    <dl>
      {rows.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

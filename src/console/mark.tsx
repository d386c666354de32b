/** A status icon whose shape works without colour. It always has a text label next to it. */

const SHAPES = {
  well: <circle cx="6" cy="6" r="4.5" />,
  warn: <path d="M6 1 11.5 11H.5z" />,
  bad: <path d="M2 .6 6 4.6l4-4L11.4 2l-4 4 4 4L10 11.4l-4-4-4 4L.6 10l4-4-4-4z" />,
  busy: <path d="M6 .8a5.2 5.2 0 1 0 0 10.4A5.2 5.2 0 0 0 6 .8zM6 2a4 4 0 0 1 0 8z" />,
} as const;

export type MarkKind = keyof typeof SHAPES;

export function Mark({ kind }: { readonly kind: MarkKind }) {
  return (
    <svg class={`mark ${kind}`} viewBox="0 0 12 12" aria-hidden="true">
      {SHAPES[kind]}
    </svg>
  );
}

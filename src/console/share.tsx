interface Props {
  readonly part: number;
  /** Undefined: there is no limit. */
  readonly whole: number | undefined;
  /** Whether `whole` is a limit, so that nearing it is shown as a warning. */
  readonly isLimit?: boolean;
  write(value: number): string;
}

/** "X of Y", with a proportional bar below it. */
export function Share({ part, whole, isLimit = false, write }: Props) {
  if (whole === undefined) return <span class="share">{write(part)}</span>;
  const percent = whole === 0 ? 0 : Math.min(100, (100 * part) / whole);
  return (
    <span class={isLimit && percent >= 90 ? 'share full' : 'share'}>
      {write(part)} of {write(whole)}
      <span class="line-of" style={{ width: `${percent}%` }} aria-hidden="true" />
    </span>
  );
}

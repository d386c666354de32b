/**
 * A region at the bottom of a terminal that is redrawn in place. To avoid flicker, each frame is
 * one write, and an unchanged frame is skipped. The lines above it are untouched.
 */
import type { WriteStream } from 'node:tty';

const CLEAR_LINE_END = '\u001B[K';
const CLEAR_BELOW = '\u001B[J';
const HIDE_CURSOR = '\u001B[?25l';
const SHOW_CURSOR = '\u001B[?25h';
/** Synchronized output: a terminal shows the enclosed update at once, or ignores these codes. */
const BEGIN_UPDATE = '\u001B[?2026h';
const END_UPDATE = '\u001B[?2026l';

export class LiveRegion {
  readonly #terminal: WriteStream;
  #lines: readonly string[] = [];
  #wanted: readonly string[] = [];
  readonly #onResize = () => this.#redraw();

  constructor(terminal: WriteStream) {
    this.#terminal = terminal;
    terminal.write(HIDE_CURSOR);
    terminal.on('resize', this.#onResize);
  }

  /** Clips the lines to the terminal's size. */
  draw(lines: readonly string[]): void {
    this.#wanted = lines;
    const { rows, columns } = this.#terminal;
    const shown = lines.slice(0, rows - 1).map((line) => clip(line, columns));
    if (shown.length === this.#lines.length && shown.every((line, i) => line === this.#lines[i])) {
      return;
    }
    const body = shown.map((line) => line + CLEAR_LINE_END).join('\r\n');
    this.#terminal.write(`${BEGIN_UPDATE}${this.#toTop()}${body}${CLEAR_BELOW}${END_UPDATE}`);
    this.#lines = shown;
  }

  /** Leaves the last frame on the screen, with the cursor below it. */
  end(): void {
    this.#terminal.off('resize', this.#onResize);
    this.#terminal.write(`${this.#lines.length > 0 ? '\r\n' : ''}${SHOW_CURSOR}`);
    this.#lines = [];
  }

  #toTop(): string {
    const up = this.#lines.length - 1;
    return up > 0 ? `\r\u001B[${up}A` : '\r';
  }

  /** After a resize the lines may have rewrapped, so their position is unknown. */
  #redraw(): void {
    this.#terminal.write('\u001B[2J\u001B[H');
    this.#lines = [];
    this.draw(this.#wanted);
  }
}

/** The first `columns` characters of a line. Colour codes have no width, and are reset at a cut. */
export function clip(line: string, columns: number): string {
  let columnsLeft = columns;
  let clipped = '';
  let hasColour = false;
  // oxlint-disable-next-line no-control-regex -- it matches escape sequences
  for (const piece of line.split(/(\u001B\[[\d;]*m)/)) {
    if (piece.startsWith('\u001B')) {
      hasColour = true;
      clipped += piece;
    } else {
      clipped += piece.slice(0, columnsLeft);
      columnsLeft -= Math.min(columnsLeft, piece.length);
    }
  }
  return hasColour && columnsLeft === 0 ? `${clipped}\u001B[0m` : clipped;
}

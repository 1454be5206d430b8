/**
 * A block of lines at the bottom of a terminal, redrawn in place; other lines scroll above it. Between redraws the cursor
 * is on the block's first line. Terminals keep it there when they wrap lines for a new width, so the whole block is always
 * below the cursor.
 */

/** The parts of a TTY stream that are used here. */
export interface TerminalStream {
  readonly columns?: number | undefined
  readonly rows?: number | undefined
  write(text: string): unknown
  on(event: 'resize', listener: () => void): unknown
  off(event: 'resize', listener: () => void): unknown
}

const HIDE_CURSOR = '\u001b[?25l'
const SHOW_CURSOR = '\u001b[?25h'
/**
 * Erases everything below the cursor. The space is for terminals that copy the screen to their history if it is cleared
 * from the first column.
 */
const ERASE = '\r \u001b[J\r'
/** The window may have become narrower without this process knowing: cut lines off instead of wrapping them. */
const NO_WRAP = '\u001b[?7l'
const WRAP = '\u001b[?7h'
const REDRAW_MS = 200
/** For terminals that don't report their size. */
const WIDTH_UNKNOWN = 80
const HEIGHT_UNKNOWN = 24

/** Shows a block of lines at the bottom of a terminal, and redraws it in place until it is closed. Printed lines scroll above it. */
export class LiveBlock {
  readonly #stream: TerminalStream
  readonly #render: (width: number) => readonly string[]
  readonly #timer: NodeJS.Timeout
  readonly #onResize = () => this.redraw()
  #open = true

  /** Hides the cursor and starts to redraw. `render` returns lines without line breaks that fit the given width. */
  constructor(stream: TerminalStream, render: (width: number) => readonly string[]) {
    this.#stream = stream
    this.#render = render
    stream.write(HIDE_CURSOR)
    stream.on('resize', this.#onResize)
    this.#timer = setInterval(() => this.redraw(), REDRAW_MS)
    this.#timer.unref()
  }

  redraw(): void {
    if (this.#open) this.#stream.write(`${ERASE}${this.#drawn()}`)
  }

  /** Writes permanent lines above the block. */
  print(text: string): void {
    const lines = text.endsWith('\n') ? text : `${text}\n`
    this.#stream.write(`${ERASE}${lines}${this.#open ? this.#drawn() : ''}`)
  }

  [Symbol.dispose](): void {
    this.close()
  }

  /** Erases the block and shows the cursor again. */
  close(): void {
    if (!this.#open) return
    this.#open = false
    clearInterval(this.#timer)
    this.#stream.off('resize', this.#onResize)
    this.#stream.write(`${ERASE}${SHOW_CURSOR}`)
  }

  #drawn(): string {
    const { columns, rows } = this.#stream
    const lines = this.#render(columns || WIDTH_UNKNOWN).slice(0, Math.max(1, (rows || HEIGHT_UNKNOWN) - 1))
    const up = lines.length > 1 ? `\u001b[${lines.length - 1}A` : ''
    return `${NO_WRAP}${lines.join('\n')}${WRAP}\r${up}`
  }
}

const CLEAR_BELOW = '\u001B[0J'

/** Redraws in place; what the terminal has no room for is left out, since it could not be drawn over. */
export class Screen {
  #lines: string[] = []
  readonly #out: NodeJS.WriteStream

  constructor(out: NodeJS.WriteStream) {
    this.#out = out
  }

  draw(text: string): void {
    // A terminal that does not know its size says 0.
    const [columns, rows] = [this.#out.columns || 80, this.#out.rows || 24]
    const lines = text
      .split('\n')
      .slice(0, rows - 1)
      .map((line) => line.slice(0, columns))
    this.#replace(lines)
  }

  clear(): void {
    this.#replace([])
  }

  /** Lines that have not changed are left alone, so that a command stays selected while somebody copies it. */
  #replace(lines: string[]): void {
    const before = this.#lines
    this.#lines = lines
    if (lines.join('\n') === before.join('\n')) return
    const up = before.length > 0 ? `\u001B[${before.length}A\r` : ''
    const drawn = lines.map((line, at) => (line === before[at] ? '\n' : `\u001B[2K${line}\n`))
    this.#out.write(`${up}${drawn.join('')}${CLEAR_BELOW}`)
  }
}

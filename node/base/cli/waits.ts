// Tells a person at a terminal what a silent command is waiting for. The notice is a whole line that is never wiped, so
// it cannot damage the output of the verb, or that of a program which the verb has started.

/** A wait is named once the command has been silent for this long. */
const PATIENCE_MS = 2000

interface Wait {
  what: string
  since: number
}

export class Waits {
  readonly #say: (line: string) => void
  readonly #patienceMs: number
  /** The oldest comes first. It is the verb's own, which says more than the requests that it is made of. */
  readonly #open = new Set<Wait>()
  readonly #said = new Set<string>()
  #outputAt = 0
  #timer: NodeJS.Timeout | undefined

  constructor(say: (line: string) => void, patienceMs = PATIENCE_MS) {
    this.#say = say
    this.#patienceMs = patienceMs
  }

  /** @param what - completes the sentence "Waiting for …" */
  async during<T>(what: string, work: Promise<T>): Promise<T> {
    const wait = { what, since: performance.now() }
    this.#open.add(wait)
    if (this.#timer === undefined) this.#look()
    try {
      return await work
    } finally {
      this.#open.delete(wait)
    }
  }

  /** The command has shown that it is alive. */
  noteOutput(): void {
    // Node loads `performance` on first use, and a wait counts from its own beginning anyway.
    if (this.#open.size > 0) this.#outputAt = performance.now()
  }

  #look(): void {
    this.#timer = undefined
    const [wait] = this.#open
    if (wait === undefined || this.#said.has(wait.what)) return
    const leftMs = Math.max(wait.since, this.#outputAt) + this.#patienceMs - performance.now()
    if (leftMs > 0) this.#timer = setTimeout(() => this.#look(), leftMs).unref()
    else {
      this.#said.add(wait.what)
      this.#say(`Waiting for ${wait.what}…`)
    }
  }
}

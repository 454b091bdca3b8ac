/** The little that the application remembers, in `desktop.json` in the node's directory. */
import { readFile } from 'node:fs/promises'
import { writeFileDurable } from '../../../node/base/storage/files.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'

/** A folder that the person has accepted, and that the node does not sync yet. */
export interface Awaited {
  id: string
  name: string
  inviter: string
  directory: string
}

interface Remembered {
  awaited: Awaited[]
  told: string[]
}

export class Saved {
  now: Remembered = { awaited: [], told: [] }
  readonly #file: string
  readonly #writing = new Semaphore(1)

  constructor(file: string) {
    this.#file = file
  }

  async load(): Promise<void> {
    try {
      const { awaited, told } = JSON.parse(await readFile(this.#file, 'utf8'))
      if (Array.isArray(awaited) && Array.isArray(told)) this.now = { awaited, told }
    } catch {
      // Without the file, the person sees a notification again or opens a link again.
    }
  }

  /** The change holds for this run even if the disk refuses it. */
  async change(change: Partial<Remembered>): Promise<void> {
    this.now = { ...this.now, ...change }
    await this.#writing.run(() => writeFileDurable(this.#file, JSON.stringify(this.now))).catch(() => undefined)
  }
}

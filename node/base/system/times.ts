import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { lutimes } from 'node:fs/promises'
import { IS_WINDOWS } from './system.ts'

/** Sets times of modification. Node can set only microseconds, so `touch` adds the rest where the system has it. */
export class TimeSetter {
  readonly #words: Buffer[] = []

  /** @param time - in Unix seconds, with any fraction */
  async set(file: Buffer, time: string | undefined): Promise<void> {
    if (time === undefined) return
    // As text, because Node takes a negative number for the present. It must not be rounded up to the next second.
    const near = time.replace(/\.9{6}\d+/, '.9999995')
    await lutimes(file, near, near)
    const [whole, fraction = ''] = time.split('.')
    const part = Number(fraction.padEnd(9, '0').slice(0, 9))
    const isEarly = time.startsWith('-')
    const second = new Date(1000 * (Number(whole) - Number(isEarly))).toJSON() as string | null
    if (part === 0 || second === null || IS_WINDOWS) return
    const exact = second.replace('.000', `.${String(isEarly ? 1e9 - part : part).padStart(9, '0')}`)
    // A relative path must not look like an option.
    this.#words.push(Buffer.from(`${exact}\0${file.indexOf('/') === 0 ? '' : './'}`), file, Buffer.of(0))
  }

  /** The files must still be where they were. A failure leaves the microseconds. */
  async finish(): Promise<void> {
    if (this.#words.length === 0) return
    const child = spawn('xargs', ['-0', '-n', '2', '-P', '4', 'touch', '-chd'], { stdio: ['pipe', 'ignore', 'ignore'] })
    child.stdin.on('error', () => undefined).end(Buffer.concat(this.#words.splice(0)))
    await once(child, 'close').catch(() => undefined)
  }
}

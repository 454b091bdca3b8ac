import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { lutimes } from 'node:fs/promises'
import { IS_LINUX, IS_WINDOWS } from './system.ts'

/** Up to this many files, `touch` has finished before Python has started. */
const FEW_FILES = 16
const SET_TIMES = `import os, sys
words = sys.stdin.buffer.read().split(b'\\0')
for ns, file in zip(words[::2], words[1::2]): os.utime(file, ns=(int(ns), int(ns)), follow_symlinks=False)`

/**
 * Sets times of modification. Node passes a time as a double, which cannot hold its nanoseconds, so another program adds
 * them: Python for all files in one process, or else one `touch` for each file.
 */
export class TimeSetter {
  readonly #inexact: [file: Buffer, unixNs: bigint][] = []

  /** @param time - in Unix seconds, with any fraction */
  async set(file: Buffer, time: string | undefined): Promise<void> {
    if (time === undefined) return
    // As text, because Node takes a negative number for the present. It must not be rounded up to the next second.
    const near = time.replace(/\.9{6}\d+/, '.9999995')
    await lutimes(file, near, near)
    const [whole, fraction = ''] = time.split('.')
    // A date cannot have more seconds than twelve digits hold.
    if (Number(fraction) === 0 || Math.abs(Number(whole)) >= 1e12 || IS_WINDOWS) return
    this.#inexact.push([file, BigInt(whole + fraction.padEnd(9, '0').slice(0, 9))])
  }

  /** The files must still be where they were. A failure leaves the microseconds. */
  async finish(): Promise<void> {
    if (this.#inexact.length === 0) return
    // On a Mac without the developer tools, `python3` opens a dialog. `-I` keeps modules of the working directory out.
    const isMany = IS_LINUX && this.#inexact.length > FEW_FILES
    if (isMany && (await this.#feed('python3', ['-I', '-S', '-c', SET_TIMES], String))) return
    await this.#feed('xargs', ['-0', '-n', '2', '-P', '4', 'touch', '-chd'], formatTime)
  }

  /** Gives each time and its file to a program. @returns whether that has succeeded */
  async #feed(program: string, args: string[], format: (unixNs: bigint) => string): Promise<boolean> {
    // A relative path must not look like an option.
    const words = this.#inexact.flatMap(([file, unixNs]) => [
      Buffer.from(`${format(unixNs)}\0${file.indexOf('/') === 0 ? '' : './'}`),
      file,
      Buffer.of(0),
    ])
    const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'ignore'] })
    child.stdin.on('error', () => undefined).end(Buffer.concat(words))
    const [code] = await once(child, 'close').catch(() => [])
    return code === 0
  }
}

function formatTime(unixNs: bigint): string {
  const part = ((unixNs % 1_000_000_000n) + 1_000_000_000n) % 1_000_000_000n
  return new Date(Number((unixNs - part) / 1_000_000n)).toJSON().replace('.000', `.${String(part).padStart(9, '0')}`)
}

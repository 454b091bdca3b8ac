import type { Context } from 'mocha'

/** What a test may need from the system, and whether this system has it. */
const FACILITIES = {
  /** A POSIX shell, file modes, symbolic links, FIFOs, Unix sockets and signals. */
  POSIX: process.platform !== 'win32',
  /** Also /proc, abstract sockets, GNU tools and names that are not UTF-8. */
  Linux: process.platform === 'linux',
}

/** Skips a test, or from a `before` hook a whole suite, on a system that cannot run it. The report says what is missing. */
export function needs(context: Context, facility: keyof typeof FACILITIES): void {
  if (FACILITIES[facility]) return
  const running = context.test!
  const skipped = running.type === 'test' ? running : running.parent!
  skipped.title += ` (needs ${facility})`
  context.skip()
}

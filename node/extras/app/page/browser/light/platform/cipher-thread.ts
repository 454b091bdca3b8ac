/** In a browser the light node has a worker of its own, so the cryptography of folders needs no further thread. */
import { JOBS, type Step } from '../../../../../files/folders/format/cipher-jobs.ts'
import type { Job } from '../../../../../files/folders/format/cipher-thread.ts'

export const WORTH_BYTES = Infinity

export function begin(name: keyof typeof JOBS, init: unknown): Job<unknown> {
  const step: Step = JOBS[name](init as never)
  return { step: async (parts, isLast) => step(parts, isLast), close: () => undefined }
}

export { begin as beginHere }

export const runOnce = (name: keyof typeof JOBS, init: unknown, parts: Uint8Array[]): Promise<unknown> =>
  begin(name, init).step(parts, true)

/** A page has no thread that could use the buffer again. */
export function giveBack(_buffer: ArrayBuffer): void {}

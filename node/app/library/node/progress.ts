import type { Progress, ProgressOptions } from './types.ts'

const EVERY_MS = 100

export type Report = (progress: Progress) => void

/**
 * Runs work that may report for every entry or chunk. The program hears the first and the last report of each step, and ten
 * a second between them.
 */
export async function withProgress<T>(
  { onProgress }: ProgressOptions,
  work: (report: Report) => Promise<T>,
): Promise<T> {
  if (onProgress === undefined) return work(() => {})
  const [toldAt, untold] = [new Map<string, number>(), new Map<string, Progress>()]
  const result = await work((progress) => {
    const [key, now] = [`${progress.step} ${progress.holder}`, performance.now()]
    if (now - (toldAt.get(key) ?? -Infinity) < EVERY_MS) return void untold.set(key, progress)
    toldAt.set(key, now)
    untold.delete(key)
    onProgress(progress)
  })
  for (const progress of untold.values()) onProgress(progress)
  return result
}

import type { JournalHead } from './schemas.ts'

/** Says what an answer from this time on may lack. The answer stands even if the head cannot be read. */
export async function describeGap(head: Promise<JournalHead>, fromMs = 0): Promise<string | undefined> {
  const { isAlone, from } = (await head.catch(() => undefined)) ?? {}
  if (!isAlone || (from && Date.parse(from) <= fromMs)) return undefined
  return 'this light node reaches no full node or witness, so it shows only the history that it has itself'
}

/** What `kairos job new` writes. */
export const TEMPLATE = `interface Job {
  args: string[]
  env: Record<string, string>
  /** A path begins with the name of an input: "book", or "photos/2024/a.jpg" within a directory. */
  text(path: string): Promise<string>
  read(path: string, range?: { offset?: number; length?: number }): Promise<Uint8Array>
  size(path: string): Promise<number>
  /** Lists a directory, or without a path the inputs. */
  list(path?: string): Promise<string[]>
  stdin(): Promise<string>
  /** Writes a file into the result's directory "out". Anything but text and bytes is written as JSON. */
  write(path: string, data: unknown): Promise<void>
}

// The value that this function returns is printed.
export default async (job: Job) => {
  const words = (await job.text('book')).toLowerCase().match(/\\p{L}+/gu) ?? []
  const counts = new Map<string, number>()
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1)
  await job.write('counts.json', [...counts].sort(([, a], [, b]) => b - a))
  return { words: words.length, distinct: counts.size }
}
`

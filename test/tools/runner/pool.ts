/** Works through the items in their order, `jobs` at a time. Workers are numbered from 0. */
export async function runInPool<T>(
  items: IterableIterator<T>,
  jobs: number,
  work: (item: T, worker: number) => Promise<void>,
): Promise<void> {
  await Promise.all(
    Array.from({ length: jobs }, async (_, worker) => {
      for (const item of items) await work(item, worker)
    }),
  )
}

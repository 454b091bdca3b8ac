import { isOutOfRoom } from './refusals.ts'

/** Repeats a write that the quota or a full disk refuses, for as long as `makeRoom` frees something. */
export async function withRoom<T>(
  write: () => Promise<T>,
  makeRoom: (() => Promise<boolean>) | undefined,
  signal?: AbortSignal,
): Promise<T> {
  for (;;) {
    try {
      return await write()
    } catch (error) {
      if (!isOutOfRoom(error) || (await makeRoom?.()) !== true) throw error
      signal?.throwIfAborted()
    }
  }
}

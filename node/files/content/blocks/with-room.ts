import { isOutOfRoom } from './refusals.ts'

/** Repeats a write that the quota or a full disk refuses, for as long as `makeRoom` frees something. */
export async function withRoom<T>(
  write: () => Promise<T>,
  makeRoom: ((refusal: unknown) => Promise<boolean>) | undefined,
  signal?: AbortSignal,
): Promise<T> {
  for (;;) {
    try {
      return await write()
    } catch (error) {
      if (!isOutOfRoom(error) || (await makeRoom?.(error)) !== true) throw error
      signal?.throwIfAborted()
    }
  }
}

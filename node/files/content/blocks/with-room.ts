import { codeOf } from '../../../../protocols/shared/errors.ts'

/** Repeats a write that the quota refuses for as long as `makeRoom` frees something. */
export async function withRoom<T>(
  write: () => Promise<T>,
  makeRoom: (() => Promise<boolean>) | undefined,
  signal?: AbortSignal,
): Promise<T> {
  for (;;) {
    try {
      return await write()
    } catch (error) {
      if (codeOf(error) !== 'E_QUOTA' || (await makeRoom?.()) !== true) throw error
      signal?.throwIfAborted()
    }
  }
}

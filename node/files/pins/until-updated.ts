import { codeOf } from '../../../protocols/shared/errors.ts'

/** While a mesh rolls from 0.9.0, a light node may reach a full node that knows no versions. It then asks as 0.9.0 does. */
export function untilUpdated<T>(asked: Promise<T>, asBefore: () => Promise<T>): Promise<T> {
  return asked.catch((error: unknown) =>
    /^E_(PARAMETER|MEMBER_OUTDATED)$/.test(codeOf(error)) ? asBefore() : Promise.reject(error as Error),
  )
}

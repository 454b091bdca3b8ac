import { CodedError } from '../../../../protocols/shared/errors.ts'

/** Stands in for the signal that Helia's callers may leave out. */
export const NEVER: AbortSignal = new AbortController().signal

export function unsupported(what: string, hint: string): never {
  throw new CodedError('E_HELIA_UNSUPPORTED', `the Helia of a Kairos node cannot ${what}`, { hint })
}

/** Helia's libraries tell errors apart by their names, and ours by their codes, so an error carries both. */
export function nameError<E extends Error>(name: string, error: E): E {
  return Object.assign(error, { name })
}

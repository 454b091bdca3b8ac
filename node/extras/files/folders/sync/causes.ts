import { codeOf } from '../../../../../protocols/shared/errors.ts'

/** Why a folder has stopped or skips files. Programs decide by these, and show the `reason` to people. */
export type Cause =
  | 'paused-by-hand'
  | 'mass-change'
  | 'home-unreachable'
  | 'home-left'
  | 'marker-missing'
  | 'disk-full'
  | 'disk-denied'
  | 'reader-only'
  | 'awaits-device'

/** The codes with which a request to the home cell fails while that is off or has no quorum. */
export const UNANSWERED = /^E_(NO_QUORUM|PEER_UNREACHABLE|STOPPING)$/

const BY_CODE: Readonly<Record<string, Cause>> = {
  ENOSPC: 'disk-full',
  EDQUOT: 'disk-full',
  E_DISK_FULL: 'disk-full',
  EACCES: 'disk-denied',
  EPERM: 'disk-denied',
  EROFS: 'disk-denied',
}

/** A round cannot go on, for a cause that has no error code. */
export class Stoppage extends Error {
  readonly kind: Cause | undefined

  constructor(kind: Cause | undefined, message: string) {
    super(message)
    this.kind = kind
  }
}

export function findCause(error: unknown): Cause | undefined {
  return error instanceof Stoppage ? error.kind : BY_CODE[codeOf(error)]
}

import type { CID } from 'multiformats/cid'
import { kairos, phrase, RESTART } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'

export function tooLarge(cid: CID, bytes: number, maxBytes: number): CodedError {
  return new CodedError('E_BLOCK_TOO_LARGE', `block ${cid} has ${bytes} bytes, the limit is ${maxBytes}`, {
    hint: 'add the content as a file: it is cut into blocks of 1 MiB',
  })
}

export function overQuota(used: number, quota: number): CodedError {
  return new CodedError('E_QUOTA', `the block store is full: ${used} of ${quota} bytes are used`, {
    hint: `raise content.quota_bytes, or unpin something; ${kairos('repo stat')} shows what takes the space`,
  })
}

export function closed(): CodedError {
  return new CodedError('E_STORAGE_CLOSED', 'the block store is closed')
}

export function absent(cid: CID): CodedError {
  return notFound('E_CONTENT_NOT_FOUND', `block ${cid} is not stored here`)
}

export function damaged(cid: CID): CodedError {
  return notFound('E_BLOCK_CORRUPT', `the stored block ${cid} was damaged and has been removed`)
}

export function unreadable(cid: CID, cause: unknown): CodedError {
  return notFound('E_BLOCK_UNREADABLE', `the stored block ${cid} cannot be read: ${messageOf(cause)}`)
}

/** After a failed sync the kernel drops the data that it could not write, and no later sync reports the loss. */
export function syncFailed(cause: unknown): never {
  throw new CodedError('E_STORAGE_SYNC', `a write to the disk failed: ${messageOf(cause)}`, {
    hint: phrase('check the disk and the system log, then start the node again', RESTART),
    cause,
  })
}

/** Whether the quota or the disk has no room for a write. */
export function isOutOfRoom(error: unknown): boolean {
  return ['E_QUOTA', 'E_DISK_FULL'].includes(codeOf(error))
}

export function isDiskError(error: unknown): boolean {
  return ['E_DISK_FULL', 'E_STORAGE_IO', 'E_STORAGE_UNWRITABLE'].includes(codeOf(error))
}

export function ignoreDiskError(error: unknown): undefined {
  if (!isDiskError(error)) throw error
}

function notFound(code: string, message: string): CodedError {
  const error = new CodedError(code, message, {
    hint: 'the block is fetched from a peer that has it; if no peer does, add it again',
  })
  // Bitswap takes this name for "do not have". Any other error leaves a peer's whole batch unsent.
  error.name = 'NotFoundError'
  return error
}

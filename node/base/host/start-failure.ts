// A service has no terminal. It leaves the cause of a failed start in its directory, where `kairos up` finds it.
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { errorBody, type ErrorBody } from './errors.ts'

const fileIn = (root: string): string => join(root, 'start-failure.json')

export async function forgetStartFailure(root: string): Promise<void> {
  await rm(fileIn(root), { force: true }).catch(() => undefined)
}

export async function recordStartFailure(root: string, error: unknown): Promise<void> {
  // Another process runs the node, so the node has not failed.
  if (codeOf(error) === 'E_LOCKED') return
  await forgetStartFailure(root)
  // The log has the cause too, so a disk that takes no file loses nothing.
  await writeFile(fileIn(root), JSON.stringify(errorBody(error)), { flag: 'wx', mode: 0o600 }).catch(() => undefined)
}

/** @returns undefined if no failure is recorded, or if it is still being written */
export async function readStartFailure(root: string): Promise<CodedError | undefined> {
  try {
    const { code, message, hint, details } = (JSON.parse(await readFile(fileIn(root), 'utf8')) as ErrorBody).error
    return new CodedError(code, message, { hint, details })
  } catch {
    return undefined
  }
}

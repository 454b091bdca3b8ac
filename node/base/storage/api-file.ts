import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Paths } from '../config/paths.ts'
import { readSecretFile, writeFileDurable } from './files.ts'
import { isMissing, storageError } from './storage-error.ts'

type ApiPaths = Pick<Paths, 'api' | 'apiToken' | 'lock' | 'root' | 'key' | 'genesis'>

/** How a client verb reaches the running node. */
export interface ApiAccess {
  url: string
  token: string
}

/** @returns a bearer token: 32 random bytes, base64url */
export function createToken(): string {
  return randomBytes(32).toString('base64url')
}

/** Publishes where the node listens. The token is written first, so a client that finds the address finds both. */
export async function writeApiFiles(paths: ApiPaths, access: ApiAccess): Promise<void> {
  await writeFileDurable(paths.apiToken, `${access.token}\n`)
  await writeFileDurable(paths.api, `${access.url}\n`)
}

/**
 * @param token - replaces the owner's token, which a program with its own token may be unable to read
 * @throws {CodedError} E_NODE_NOT_RUNNING when no node has written them, E_MODE_TOO_WIDE
 */
export async function readApiFiles(paths: ApiPaths, token?: string): Promise<ApiAccess> {
  try {
    const url = await readFile(paths.api, 'utf8')
    return { url: url.trim(), token: token ?? (await readSecretFile(paths.apiToken)).trim() }
  } catch (error) {
    if (!isMissing(error) && !isMissing((error as { cause?: unknown }).cause)) throw storageError(error, paths.api)
    const pid = await (await import('./lock.ts')).lockHolder(paths.lock).catch(() => undefined)
    if (pid !== undefined)
      throw new CodedError('E_NODE_NOT_RUNNING', `the node on this path is starting or stopping (pid ${pid})`, {
        hint: 'try again in a moment; a node answers once it has printed "ready:"',
      })
    // A join that has failed leaves a key, but no node.
    if (!existsSync(paths.genesis))
      throw new CodedError('E_NODE_NOT_RUNNING', `there is no node in ${paths.root} yet`, {
        hint: `create a mesh with ${kairos('up')}, or join one with ${kairos('up TICKET')}; name a node that is elsewhere with --path or --api`,
      })
    throw new CodedError('E_NODE_NOT_RUNNING', `the node in ${paths.root} is not running`, {
      hint: `start it with ${kairos('up')}, or in this terminal with ${kairos('run')}`,
    })
  }
}

export async function removeApiFiles(paths: ApiPaths): Promise<void> {
  await rm(paths.api, { force: true })
  await rm(paths.apiToken, { force: true })
}

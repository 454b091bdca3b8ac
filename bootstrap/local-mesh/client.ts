import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CoherenceDocument, StatusDocument } from '../../node/app/start/operations.ts'
import { SOCKET_NAME } from '../../node/base/http/socket-path.ts'
import { ask, type Access, type Asking } from './ask.ts'

/** The address of a Unix socket holds this many bytes on every system. */
const MAX_SOCKET_BYTES = 100

/** What one node of the mesh says of itself over HTTP; undefined while it cannot be asked. */
export interface NodeView {
  status: StatusDocument
  coherence: CoherenceDocument
}

/** Where a browser sees the mesh; the address signs the first one in that opens it within a day. */
export async function pageOf(path: string): Promise<string | undefined> {
  try {
    const access = { ...(await accessTo(path)), socketPath: undefined }
    const answer = await ask(access, 'page/code', JSON.stringify({ expiresInSeconds: 86_400 }))
    return (JSON.parse(answer) as { url: string }).url
  } catch {
    return undefined
  }
}

/** The port of a node in another container cannot be reached, but the socket in its volume can. */
async function accessTo(path: string): Promise<Access> {
  const read = async (name: string) => (await readFile(join(path, name), 'utf8')).trim()
  const socket = join(path, SOCKET_NAME)
  const socketPath = Buffer.byteLength(socket) <= MAX_SOCKET_BYTES && existsSync(socket) ? socket : undefined
  return { api: await read('api'), token: await read('api.token'), socketPath }
}

export async function askNode(path: string, route: string, body?: object, asking?: Asking): Promise<string> {
  return ask(await accessTo(path), route, body && JSON.stringify(body), asking)
}

/** @returns undefined while the node cannot answer */
export async function documentAt<T>(path: string, route: string, body?: object): Promise<T | undefined> {
  try {
    return JSON.parse(await askNode(path, route, body)) as T
  } catch {
    return undefined
  }
}

export async function viewOf(path: string): Promise<(NodeView & { api: string }) | undefined> {
  try {
    const access = await accessTo(path)
    const get = async <T>(route: string): Promise<T> => JSON.parse(await ask(access, route)) as T
    const [status, coherence] = await Promise.all([get<StatusDocument>('status'), get<CoherenceDocument>('coherence')])
    return { api: access.api, status, coherence }
  } catch {
    return undefined
  }
}

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CoherenceDocument, StatusDocument } from '../../node/app/start/operations.ts'
import { ask } from './ask.ts'

/** What one node of the mesh says of itself over HTTP; undefined while it cannot be asked. */
export interface NodeView {
  status: StatusDocument
  coherence: CoherenceDocument
  /** Journals of others that a witness has found whole. */
  witnessed?: number
}

/** Where a browser sees the mesh; the address signs the first one in that opens it within a day. */
export async function pageOf(path: string): Promise<string | undefined> {
  try {
    const answer = await ask(await accessTo(path), 'page/code', JSON.stringify({ expiresInSeconds: 86_400 }))
    return (JSON.parse(answer) as { url: string }).url
  } catch {
    return undefined
  }
}

async function accessTo(path: string): Promise<{ api: string; token: string }> {
  const read = async (name: string) => (await readFile(join(path, name), 'utf8')).trim()
  return { api: await read('api'), token: await read('api.token') }
}

/** @returns undefined while the node cannot answer */
export async function documentAt<T>(path: string, route: string, body?: object): Promise<T | undefined> {
  try {
    return JSON.parse(await ask(await accessTo(path), route, body && JSON.stringify(body))) as T
  } catch {
    return undefined
  }
}

export async function viewOf(path: string): Promise<(NodeView & { api: string }) | undefined> {
  try {
    const { api, token } = await accessTo(path)
    const get = async <T>(route: string): Promise<T> => JSON.parse(await ask({ api, token }, route)) as T
    const [status, coherence] = await Promise.all([get<StatusDocument>('status'), get<CoherenceDocument>('coherence')])
    if (status.role !== 'witness') return { api, status, coherence }
    const rows = (await ask({ api, token }, 'witness')).split('\n').filter((row) => row.includes('"state":"whole"'))
    return { api, status, coherence, witnessed: rows.length }
  } catch {
    return undefined
  }
}

import type { GivenParams } from '../../../../../../base/http/route.ts'
import type { addContent } from '../../../../../../files/pins/add/add-route.ts'
import type { addPin, listPins, removePin } from '../../../../../../files/pins/routes.ts'
import type { readContent } from '../../../../../../files/content/routes.ts'
import type { PinDocument } from '../../../../../../files/pins/schemas.ts'
import type { showId } from '../../../../../../ops/status/routes.ts'
import { ApiError, bytes, get, post, queryOf, rowsIn, send } from '../../api.ts'
import type { Breath } from './breath.ts'
import { LEAST_BREATHS, type Heard } from './listening.ts'
import { t } from '../../words.ts'

export type Source = 'none' | 'taps' | 'strap' | 'recording'

/** A session that is over; as a document on the node it has these fields too. */
export interface Practice {
  /** ISO 8601 */
  started: string
  seconds: number
  glyph: { name: string; cid: string }
  breath: Breath
  source: Source
  /** After each breath that was heard. */
  coherence: readonly Heard[]
  /** The amplitude with which the intervals between heart beats followed the pacer at the end. */
  swingMs?: number | undefined
}

const TYPE = { type: 'practice' }
const NAME = 'practice.json'
/** The size limit of a document that is read. Even a session of a whole day is smaller. */
const MAX_BYTES = 1_000_000

/** @returns the mean coherence since enough breaths were heard; undefined where they never were */
export function meanOf(heard: readonly Heard[]): number | undefined {
  const known = heard.slice(LEAST_BREATHS - 1)
  return known.length === 0 ? undefined : known.reduce((sum, { coherence }) => sum + coherence, 0) / known.length
}

/** Stores the session on this node only, because heart data is private. @returns whether its pin waits for the cell */
export async function keep(practice: Practice): Promise<boolean> {
  const { started, seconds, glyph, source, coherence } = practice
  const { peerId, role } = await get<typeof showId>('/api/v1/id', {})
  const mean = meanOf(coherence)
  const metadata = {
    ...TYPE,
    started,
    source,
    seconds: String(Math.round(seconds)),
    ...(mean === undefined ? {} : { coherence: mean.toFixed(2) }),
  }
  const add = async (params: GivenParams<typeof addContent>) => {
    const headers = { 'content-type': 'application/octet-stream' }
    const body = JSON.stringify({ ...TYPE, schema: 1, ...practice })
    const answer = await send(`/api/v1/add${queryOf({ name: NAME, ...params })}`, { method: 'POST', headers, body })
    return rowsIn<{ cid: string }>(await answer.text())
  }
  if (role === 'full') {
    const here = { allocations: [peerId], replicationMin: 1, replicationMax: 1 }
    const rows = await add({ pin: true, pinName: glyph.name, makesName: false, metadata, ...here })
    return rows.some((row) => 'pending' in row)
  }
  const [file] = await add({ pin: false })
  await post<typeof addPin>('/api/v1/pins/add', { path: file!.cid, name: glyph.name, metadata, local: true })
  return false
}

export async function sendKept(body: Response): Promise<void> {
  await keep((await body.json()) as Practice)
}

/** Lists the sessions that this node stores, newest first. */
export async function kept(signal: AbortSignal): Promise<PinDocument[]> {
  const all: PinDocument[] = []
  let after: string | undefined
  do {
    const page = { limit: 1000, order: 'created' as const, ...(after === undefined ? {} : { after }) }
    const { pins, next } = await get<typeof listPins>('/api/v1/pins', { metadata: TYPE, local: true, ...page }, signal)
    all.push(...pins)
    after = next ?? undefined
  } while (after !== undefined)
  return all.toSorted((a, b) => Date.parse(b.created) - Date.parse(a.created))
}

export async function forget(cid: string): Promise<void> {
  await post<typeof removePin>('/api/v1/pins/rm', { path: cid })
}

/** Loads the coherence of a session over time. The document is untrusted, because anybody who can pin can write one. */
export async function recall(cid: string): Promise<Heard[]> {
  const text = new TextDecoder().decode(
    await bytes<typeof readContent>('/api/v1/cat', { path: cid, length: MAX_BYTES }),
  )
  try {
    const { coherence } = JSON.parse(text) as { coherence: Heard[] }
    return coherence.map(({ time, coherence }) => ({ time: Number(time), coherence: Number(coherence) }))
  } catch {
    throw new ApiError('E_INPUT_SYNTAX', t('This session cannot be read.'), t('Open it under Content'))
  }
}

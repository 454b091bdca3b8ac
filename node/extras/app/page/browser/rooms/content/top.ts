/** Loads the top of the file browser: the cell's names, and the pins that have none. This module draws nothing. */
import type { listNames } from '../../../../../../files/names/routes.ts'
import type { listPins, listPinStatuses, showPinStatus } from '../../../../../../files/pins/routes.ts'
import type { PinDocument, PinStatusDocument } from '../../../../../../files/pins/schemas.ts'
import { get } from '../../api.ts'
import { shortCid } from '../../format.ts'
import { countOf } from './copies.ts'
import { kindOfFile, type Kind } from './kinds.ts'
import { measure, type Entry } from './listing.ts'
import { matches, namesOf } from './names.ts'
import type { Place } from './places.ts'

const [PAGE, FILTERED_PAGE] = [200, 1000]
const MAX_ASKED_SINGLY = 10
const MAX_PAGES = 25

/**
 * Glyphs, sessions, models, readings and jobs have rooms of their own. What folders and tenants keep here is theirs.
 * A data set that another owner shares is named `@CELL/NAME`, and is there to be read.
 */
function isManaged({ name, metadata, claims }: PinDocument): boolean {
  if (['glyph', 'practice', 'model'].includes(metadata['type'] ?? '')) return true
  const kinds = ['glyph', 'privateglyph', 'folder', 'readings', 'job', ...(name.startsWith('@') ? [] : ['host'])]
  return claims?.every(({ kind }) => kinds.includes(kind)) === true
}

/** Only the node can say whether the content is a file. */
function guessKind(name: string): Kind {
  const guess = kindOfFile(name)
  return guess === 'file' ? 'data' : guess
}

export function entriesOfPin(pin: PinDocument): Entry[] {
  const { cid, created, metadata, added = {} } = pin
  const names = namesOf(pin)
  return (names.length === 0 ? [shortCid(cid)] : names).map((name) => {
    const kind = metadata['type'] === 'glyph' ? 'glyph' : guessKind(name)
    const place: Place = { source: 'pin', root: cid, path: [], ...(names.length > 1 && { name }) }
    return {
      place,
      name,
      kind,
      size: null,
      time: Object.hasOwn(added, name) ? added[name]! : created,
      cid,
      pin,
      readers: pin,
    }
  })
}

/** Asking a page for its statuses asks every holder about all of it, which a few hits of a filter are not worth. */
async function statusesOf(cids: string[], page: object, isFiltered: boolean, signal: AbortSignal) {
  if (cids.length > (isFiltered ? MAX_ASKED_SINGLY : 0))
    return (await get<typeof listPinStatuses>('/api/v1/pins/statuses', page, signal)).statuses
  const asked = cids.map((path) => get<typeof showPinStatus>('/api/v1/pins/status', { path }, signal))
  return (await Promise.allSettled(asked)).flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
}

export interface PinsWanted {
  /** A filter for the names. */
  name: string
  limit: number
  withManaged: boolean
}

const copiesIn = (status: PinStatusDocument | undefined): Entry['copies'] => status && countOf(status)

/** @returns in `seen` also the names that the filter has left out */
async function listNamed({ name: filter, limit }: PinsWanted, signal: AbortSignal) {
  const [entries, seen]: [Entry[], Set<string>] = [[], new Set()]
  const ask = (params: object) => get<typeof listNames>('/api/v1/names', params, signal)
  let after: string | null | undefined
  for (let page = 0; after !== null && entries.length < limit && page < MAX_PAGES; page++) {
    const found = await ask(filter === '' ? { after, limit: PAGE, copies: true } : { after, limit: FILTERED_PAGE })
    const hits = found.entries.filter(({ name }) => matches(name, filter))
    const asked = filter === '' ? [] : hits.slice(0, MAX_ASKED_SINGLY).map(({ cid }) => cid)
    const statuses = await statusesOf(asked, {}, true, signal)
    for (const { name } of found.entries) seen.add(name)
    for (const row of hits) {
      const { name, kind, cid, time, count = 1, expires, total } = row
      const status = statuses.find((one) => one.cid === cid)
      const copies = total ?? copiesIn(status)
      const place: Place = { source: 'pin', root: cid, path: [], name }
      const named = { count, isSet: kind !== 'added', expires }
      entries.push({ place, name, kind: guessKind(name), size: null, time, cid, copies, named, readers: status ?? row })
    }
    after = found.next
  }
  return { entries, seen, isAll: after === null }
}

/** Lists the cell's names, and then its other pins. `managed` counts the pins that were left out. */
export async function listTop(wanted: PinsWanted, signal: AbortSignal) {
  const { name, limit, withManaged } = wanted
  // A caller who may not read the names still gets the pins, and the error of those if there is one.
  const names = await listNamed(wanted, signal).catch(() => ({ entries: [], seen: new Set(), isAll: true }))
  const isVersion = (entry: Entry): boolean =>
    Object.hasOwn(entry.pin!.added ?? {}, entry.name) && (names.seen.has(entry.name) || !names.isAll)
  const [entries, hidden]: [Entry[], Set<string>] = [[], new Set()]
  let managed = 0
  let after: string | null | undefined
  for (let page = 0; after !== null && names.entries.length + entries.length < limit && page < MAX_PAGES; page++) {
    const isSparse = name !== '' || names.seen.size > 0
    const params = { limit: isSparse ? FILTERED_PAGE : PAGE, order: 'name' as const, after }
    const { pins, next }: { pins: PinDocument[]; next: string | null } = await get<typeof listPins>(
      '/api/v1/pins',
      params,
      signal,
    )
    for (const { cid } of withManaged ? [] : pins.filter(isManaged)) hidden.add(cid)
    const found = pins.flatMap(entriesOfPin).filter((entry) => matches(entry.name, name))
    const shown = found.filter((entry) => !hidden.has(entry.cid!) && !isVersion(entry))
    const statuses = await statusesOf([...new Set(shown.map(({ cid }) => cid!))], params, isSparse, signal)
    const byCid = new Map(statuses.map((status) => [status.cid, status]))
    entries.push(...shown.map((entry) => ({ ...entry, copies: copiesIn(byCid.get(entry.cid!)) })))
    managed += found.filter(({ cid }) => hidden.has(cid!)).length
    after = next
  }
  const all = [...names.entries.filter(({ cid }) => !hidden.has(cid!)), ...entries]
  return { ...(await measure(all, names.isAll && after === null)), managed }
}

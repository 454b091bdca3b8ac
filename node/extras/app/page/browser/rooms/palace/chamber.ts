/** Loads one room of the palace, which the code calls a chamber to tell it from the rooms of the page. */
import type { Hit } from '../../../../../compute/search/routes.ts'
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import type { listGlyphs } from '../../../../../../records/glyphs/routes.ts'
import { get, list, type ApiError } from '../../api.ts'
import { date, shortCid } from '../../format.ts'
import { keep, recall } from '../../kept.ts'
import { isExcluded } from '../../room.ts'
import { t } from '../../words.ts'
import type { Kind } from '../content/kinds.ts'
import { isDirectory, open, pinAt, type Entry } from '../content/listing.ts'
import { listTop } from '../content/top.ts'
import { glyphHref, hrefOf, placeAt, placeOf, TOP, type Place } from '../content/places.ts'
import { find, hrefOfHit, kindOfHit, type Search } from '../search/hits.ts'
import { arrange, hashOf, type Plan, type Plot } from './plots.ts'

export const HALL = '#/palace'
const MAX_THINGS = 1000
const MAX_HITS = 100
const CORRIDOR = { things: 24, rows: 3 }
const MAX_KEPT_PLOTS = 10_000

export interface PalaceItem extends Pick<Entry, 'name' | 'kind' | 'size' | 'time'> {
  /** The way from the courtyard, with a pin named by its CID. A hit lights each thing whose trail begins its own. */
  trail: string
  href: string
  plot: Plot
  /** Only for the two buildings that every courtyard has. */
  landmark?: 'tower' | 'temple'
  /** A second line for its sign. */
  note?: string
}

export interface Chamber {
  style: 'courtyard' | 'room' | 'corridor'
  name: string
  /** The rooms on the way here. */
  way: { name: string; href: string }[]
  things: PalaceItem[]
  isAll: boolean
  isMeasured: boolean
  /** The file that the address names. */
  chosen?: Entry & { trail: string }
}

export type Found = Awaited<ReturnType<typeof findInPalace>>

const hrefIn = ({ source, root, path }: Place): string => HALL + hrefOf({ source, root, path }).slice(TOP.length)
const trailOf = ({ source, root, path }: Place, cid = root): string => [source, cid, ...path].join('/')
const FROM_HALL = [{ name: t('Palace'), href: HALL }]
const WHOLE = { isAll: true, isMeasured: true }
const TIME = { name: t('Corridor of time'), trail: 'time', href: `${HALL}/time`, kind: 'event' as Kind }
const GLYPHS = { name: t('Glyphs'), trail: 'glyphs', href: `${HALL}/glyphs`, kind: 'glyph' as Kind }
const LANDMARKS: PalaceItem[] = [
  { ...TIME, size: null, time: null, landmark: 'tower', plot: [-2, -2] },
  { ...GLYPHS, size: null, time: null, landmark: 'temple', plot: [2, -2] },
]

/** Gives each thing its plot. The browser stores the plans of the last rooms, in which names are only hashes. */
function placed(room: string, things: Omit<PalaceItem, 'plot'>[], reserved: Plot[] = []): PalaceItem[] {
  const byAge = things.toSorted((a, b) => (a.time ?? '').localeCompare(b.time ?? '') || (a.trail < b.trail ? -1 : 1))
  // The key is the name, so that the next version of a pin stands where the last one stood.
  const names = new Set<string>()
  const keys = byAge.map(({ name, trail }) => (!names.has(name) && names.add(name) ? name : trail))
  const [id, plans] = [hashOf(room), new Map(recall<[number, Plan][]>('plots')?.value)]
  const { plots, plan } = arrange(keys, plans.get(id) ?? {}, reserved)
  plans.delete(id)
  let total = 0
  const fits = ([, one]: [number, Plan]) => (total += 1 + Object.keys(one).length) <= MAX_KEPT_PLOTS
  keep('plots', [[id, plan] as [number, Plan], ...plans].filter(fits))
  return byAge.map((thing, at) => ({ ...thing, plot: plots[at]! }))
}

function thingOf({ place, name, kind, size, time }: Entry, cid?: string): Omit<PalaceItem, 'plot'> {
  return { name, kind, size, time, trail: trailOf(place, cid), href: hrefIn(place) }
}

/** A node may have folders and no pins, or pins and no folders. */
function ifIncluded<T>(answer: Promise<T>): Promise<T | undefined> {
  return answer.catch((error: ApiError) => (isExcluded(error) ? undefined : Promise.reject(error)))
}

async function courtyard(signal: AbortSignal): Promise<Chamber> {
  const [pins, synced] = await Promise.all([
    ifIncluded(listTop({ name: '', limit: MAX_THINGS, withManaged: false }, signal)),
    ifIncluded(get<typeof listFolders>('/api/v1/folders', {}, signal)),
  ])
  const folders = (synced?.folders ?? []).map(({ name }): Entry => {
    return { place: { source: 'folder', root: name, path: [] }, name, kind: 'private', size: null, time: null }
  })
  // Content with several names stands only once.
  const pinned = new Map(pins?.entries.map((entry) => [entry.cid, entry]))
  const own = [...folders, ...pinned.values()].map((entry) => thingOf(entry))
  const things = [...LANDMARKS, ...placed('', own, [[0, 0], ...LANDMARKS.map(({ plot }) => plot)])]
  const { isAll, isMeasured } = pins ?? WHOLE
  return { style: 'courtyard', name: t('Palace'), way: [], things, isAll, isMeasured }
}

async function temple(signal: AbortSignal): Promise<Chamber> {
  const glyphs = await list<typeof listGlyphs>('/api/v1/glyphs', {}, signal)
  const own = glyphs.slice(0, MAX_THINGS).map(({ cid, name }) => {
    return { name, kind: GLYPHS.kind, size: null, time: null, trail: `glyphs/${cid}`, href: glyphHref(cid) }
  })
  const isAll = own.length === glyphs.length
  return { style: 'room', name: GLYPHS.name, way: FROM_HALL, things: placed('glyphs', own), isAll, isMeasured: true }
}

/** The name of an event is only its type, so its words are shown, without CIDs and other ids. */
function titleOf({ kind, name, snippet, address }: Hit): string {
  return (kind === 'event' && snippet.replaceAll(/\s*\S{40,}/g, '')) || name || address
}

/** The newest things or the hits, in the order of time, with the newest nearest to the viewer. */
async function corridor(search: Search, signal: AbortSignal): Promise<Chamber> {
  const { hits, more, complete } = await findInPalace(search, signal, search.query.trim() ? MAX_HITS : CORRIDOR.things)
  const byAge = hits.toSorted((a, b) => (a.time ?? '').localeCompare(b.time ?? ''))
  const half = Math.floor(byAge.length / CORRIDOR.rows / 2)
  const things = byAge.map((hit, at): PalaceItem => {
    const { size, time, trail, href } = hit
    const isDated = at === byAge.length - 1 || time?.slice(0, 10) !== byAge[at - 1]?.time?.slice(0, 10)
    const note = isDated && time !== null ? date(time) : ''
    const plot: Plot = [Math.floor(at / CORRIDOR.rows) - half, (at % CORRIDOR.rows) - 1]
    return {
      name: titleOf(hit),
      kind: kindOfHit(hit),
      size,
      time,
      trail,
      href,
      plot,
      note,
    }
  })
  return { style: 'corridor', name: TIME.name, way: FROM_HALL, things, isAll: !more, isMeasured: complete }
}

/** A directory is a room. A file is shown in the room that holds it. */
async function chamberOf(place: Place, signal: AbortSignal): Promise<Chamber> {
  const { source, root, path } = place
  const [opened, pin] = await Promise.all([open(place, signal), source === 'pin' ? pinAt(place, signal) : undefined])
  if (!isDirectory(opened.self)) {
    const around = path.length === 0 ? courtyard(signal) : chamberOf({ source, root, path: path.slice(0, -1) }, signal)
    return { ...(await around), chosen: { ...opened.self, trail: trailOf(place, pin?.cid) } }
  }
  const names = [pin?.name || (source === 'folder' || root.startsWith('@') ? root : shortCid(root)), ...path]
  const way = names.slice(0, -1).map((name, at) => ({ name, href: hrefIn({ source, root, path: path.slice(0, at) }) }))
  const own = opened.entries.slice(0, MAX_THINGS).map((entry) => thingOf(entry, pin?.cid))
  return {
    style: 'room',
    name: names.at(-1)!,
    way: [...FROM_HALL, ...way],
    things: placed([source, ...names].join('/'), own),
    isAll: opened.isAll && own.length === opened.entries.length,
    isMeasured: opened.isMeasured,
  }
}

/** @param path - what follows `#/palace`, without the search */
export function chamberAt(path: string, search: Search, signal: AbortSignal): Promise<Chamber> {
  if (path === '/time') return corridor(search, signal)
  if (path === '/glyphs') return temple(signal)
  const place = placeOf(path)
  return place === undefined ? courtyard(signal) : chamberOf(place, signal)
}

/** The same search as in the room Search, with the trail and the address of each hit in the palace. */
export async function findInPalace(search: Search, signal: AbortSignal, limit = MAX_HITS) {
  const found = await find(search, limit, signal)
  const names = new Set(found.hits.map(({ address }) => placeAt(address).root).filter((root) => root.startsWith('@')))
  const cids = new Map<string, string | undefined>()
  for (const root of names) cids.set(root, (await pinAt(placeAt(root), signal))?.cid)
  const locate = (hit: Hit) => {
    const place = placeAt(hit.address)
    if (hit.kind === 'event' || hit.kind === 'glyph')
      return { ...hit, trail: `${(hit.kind === 'event' ? TIME : GLYPHS).trail}/${hit.address}`, href: hrefOfHit(hit) }
    return { ...hit, trail: trailOf(place, cids.get(place.root)), href: hrefIn(place) }
  }
  return { ...found, hits: found.hits.map(locate) }
}

/** Counts the hits at or within each trail. */
export function countHits(found: Found | undefined): Map<string, number> {
  const counts = new Map<string, number>()
  for (const hit of found?.hits ?? [])
    for (const parts = hit.trail.split('/'); parts.length > 0; parts.pop())
      counts.set(parts.join('/'), (counts.get(parts.join('/')) ?? 0) + 1)
  return counts
}

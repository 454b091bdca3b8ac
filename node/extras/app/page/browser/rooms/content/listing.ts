/** Loads what the file browser shows. This module draws nothing, so any view of the content can use it. */
import { BoundedMap } from '../../../../../../../protocols/shared/bounded.ts'
import type { listDirectory, statContent } from '../../../../../../files/content/routes.ts'
import type { StatDocument } from '../../../../../../files/content/schemas.ts'
import type { listFolderFiles } from '../../../../../files/folders/device/routes.ts'
import type { getPin } from '../../../../../../files/pins/routes.ts'
import type { PinDocument } from '../../../../../../files/pins/schemas.ts'
import { textIn } from '../../../../../../base/text/decode.ts'
import { addressOf } from '../../address.ts'
import { ApiError, get, list, queryOf, send } from '../../api.ts'
import type { Count } from './copies.ts'
import { kindOf, type Kind } from './kinds.ts'
import { namesOf } from './names.ts'
import { below, cidPathOf, type Place } from './places.ts'
import { sharedNameOf } from './received-list.ts'

export type Pin = Pick<PinDocument, 'cid' | 'name' | 'fileName' | 'added' | 'claims' | 'expires'>

export interface Entry {
  place: Place
  name: string
  kind: Kind
  /** Bytes; null if they are not known. */
  size: number | null
  /** When the file was changed, or else when its pin was made. */
  time: string | null
  /** Only in a pin. */
  cid?: string
  /** Only at the top of a pin. */
  copies?: Count | undefined
  /** Only at the top of a pin: who else may read it. */
  readers?: Pick<PinDocument, 'share' | 'public'> | undefined
  pin?: Pin
  /** Only for the newest version of a name, which comes without its pin. */
  named?: { count: number; isSet: boolean; expires: string | undefined }
  /** The version of a private folder, if the file is not meant as it is now. */
  version?: string
}

export interface Listing {
  entries: Entry[]
  /** False if the node has more entries than these. */
  isAll: boolean
  /** False while some kinds and sizes are still being asked for. Loading again then gives more of them. */
  isMeasured: boolean
}

/** A place, with the entries in it if it is a directory. */
export interface Opened extends Listing {
  self: Entry
  /** The path on the node's machine, for a place in a private folder. */
  location?: string
  /** It differs after each change of a file in a private folder. */
  stamp?: string | undefined
}

const MAX_TEXT_BYTES = 65_536
/** A browser has six connections to a node, and content that no node holds keeps one of them until the timeout. */
const [AT_ONCE, STAT_TIMEOUT_MS, TIMEOUT_MS, RETRY_MS] = [2, 4000, 800, 30_000]
const MAX_MEASURED = 10_000

/** What a CID holds never changes. A number is the time at which the node could not say. */
const measured = new BoundedMap<string, StatDocument | number>(MAX_MEASURED)
let waiting: string[] = []
const workers = new Set<Promise<void>>()

const statOf = (path: string, signal: AbortSignal) =>
  get<typeof statContent>('/api/v1/stat', { path, shallow: true }, signal)

async function work(): Promise<void> {
  for (let cid = waiting.shift(); cid !== undefined; cid = waiting.shift()) {
    measured.set(cid, Date.now())
    measured.set(cid, await statOf(cid, AbortSignal.timeout(STAT_TIMEOUT_MS)).catch(() => Date.now()))
  }
}

/** Files and directories have CIDs of version 0, or the codec dag-pb or raw. */
const isFileCid = (cid: string): boolean => /^(Qm|bafy[a-d]|bafk)/.test(cid)

function isMeasurable({ cid, copies }: Entry): boolean {
  return isFileCid(cid!) && copies?.held !== 0
}

/** Adds the kinds and sizes that the node gives within a moment, and keeps asking for the others. */
export async function measure(entries: Entry[], isAll: boolean): Promise<Listing> {
  const open = entries.filter((entry) => entry.size === null && isMeasurable(entry))
  const isDue = (known = 0 as StatDocument | number) => typeof known === 'number' && Date.now() - known > RETRY_MS
  waiting = open.flatMap(({ cid }) => (isDue(measured.get(cid!)) ? cid! : [])).slice(0, MAX_MEASURED / 2)
  while (workers.size < Math.min(AT_ONCE, waiting.length)) {
    const worker: Promise<void> = work().then(() => void workers.delete(worker))
    workers.add(worker)
  }
  await Promise.race([Promise.all(workers), new Promise((resolve) => setTimeout(resolve, TIMEOUT_MS))])
  for (const entry of open) {
    const stat = measured.get(entry.cid!)
    if (typeof stat !== 'object') continue
    entry.size = sizeOf(stat)
    entry.kind = kindOf(stat.type, entry.name)
  }
  return { entries, isAll, isMeasured: workers.size === 0 }
}

const sizeOf = ({ type, size, dagSize }: StatDocument): number => (type === 'directory' ? dagSize : size)

export function open(place: Place, signal: AbortSignal): Promise<Opened> {
  return place.source === 'pin' ? openInPin(place, signal) : openInFolder(place, signal)
}

/** Content that is not pinned has no name and no date, but opens all the same. */
export function pinAt({ root }: Place, signal: AbortSignal): Promise<PinDocument | undefined> {
  return get<typeof getPin>('/api/v1/pins/get', { path: root }, signal).catch(() => undefined)
}

/** The name of the pin that holds a place. Content without one has the name under which it was opened. */
export function nameAt(place: Place, pin: Pin | undefined): string | undefined {
  const names = pin === undefined ? [] : namesOf(pin)
  return names.find((name) => name === place.name) ?? names[0] ?? place.name
}

async function openInPin(place: Place, signal: AbortSignal): Promise<Opened> {
  const path = cidPathOf(place)
  const ifFile = statOf(path, signal).catch((error: unknown) => {
    if (error instanceof ApiError && error.code === 'E_NOT_UNIXFS' && place.path.length === 0) return undefined
    throw error
  })
  const [stat, pin] = await Promise.all([ifFile, pinAt(place, signal)])
  const name = place.path.at(-1) ?? nameAt(place, pin) ?? (await sharedNameOf(place.root, signal)) ?? place.root
  const time = pin?.created ?? null
  if (stat === undefined) {
    const kind = pin?.metadata['type'] === 'glyph' ? 'glyph' : 'data'
    return {
      self: { place, name, kind, size: null, time, cid: place.root },
      entries: [],
      isAll: true,
      isMeasured: true,
    }
  }
  const rows = stat.type === 'directory' ? await list<typeof listDirectory>('/api/v1/ls', { path }, signal) : []
  const entries = rows.map(({ name, type, size, cid }): Entry => {
    return {
      place: below(place, name),
      name,
      kind: kindOf(type, name),
      size: type === 'directory' ? null : size,
      time,
      cid,
    }
  })
  const self = { place, name, kind: kindOf(stat.type, name), size: sizeOf(stat), time, cid: stat.cid }
  return { ...(await measure(entries, true)), self }
}

/** The path of one of a folder's routes. Its type fits every route, because it has the name in place of `{name}`. */
export function folderPath(folder: Place | string, ...end: string[]): never {
  const name = typeof folder === 'string' ? folder : folder.root
  return ['/api/v1/folders', encodeURIComponent(name), ...end].join('/') as never
}

async function openInFolder(place: Place, signal: AbortSignal): Promise<Opened> {
  const params = { path: place.path.join('/') } as never
  const found = await get<typeof listFolderFiles>(folderPath(place, 'files'), params, signal)
  const entryOf = (at: Place, { type, size, modified }: (typeof found.entries)[number]): Entry => {
    const name = at.path.at(-1) ?? at.root
    return { place: at, name, kind: at.path.length === 0 ? 'private' : kindOf(type, name), size, time: modified }
  }
  const entries = found.entries.map((entry) => entryOf(below(place, entry.name), entry))
  const listing = { entries, isAll: entries.length === found.total, isMeasured: true }
  return { ...listing, self: entryOf(place, found), location: found.location, stamp: found.stamp }
}

export const isDirectory = ({ kind }: Pick<Entry, 'kind'>): boolean => kind === 'folder' || kind === 'private'

export const isData = ({ kind }: Entry): boolean => kind === 'data' || kind === 'glyph'

function bytesPath({ place, version }: Entry): string {
  return place.source === 'pin'
    ? `/api/v1/page/preview${queryOf({ path: cidPathOf(place) })}`
    : `${folderPath(place, 'content')}${queryOf({ path: place.path.join('/'), at: version })}`
}

/** The link that saves a file, a directory as a tar archive, or other content as a CAR archive. */
export function downloadOf(entry: Entry): { href: string; name: string } {
  const { place } = entry
  // The name of a pin is free text.
  const name = entry.name.replaceAll(/[/\\]|^\.+$/g, '_')
  if (isData(entry))
    return { href: addressOf(`/api/v1/get${queryOf({ path: place.root, car: true })}`), name: `${name}.car` }
  if (!isDirectory(entry)) return { href: addressOf(bytesPath(entry)), name }
  const path = place.source === 'pin' ? `/api/v1/get${queryOf({ path: cidPathOf(place), name })}` : bytesPath(entry)
  return { href: addressOf(path), name: `${name}.tar` }
}

export type Preview =
  | { kind: 'text'; text: string; isCut: boolean }
  | { kind: 'image' | 'audio' | 'video' | 'pdf'; url: string }
  | { kind: 'other' }

/** The node tells the kind from the first bytes, so the name of the file does not matter. */
export async function previewOf(entry: Entry, signal: AbortSignal): Promise<Preview> {
  const { size } = entry
  if (size === 0) return { kind: 'text', text: '', isCut: false }
  const path = bytesPath(entry)
  const part = await send(path, { headers: { range: `bytes=0-${MAX_TEXT_BYTES - 1}` }, signal })
  const [kind, subtype] = (part.headers.get('content-type') ?? '').split('/')
  if (kind === 'text') {
    const isCut = (size ?? 0) > MAX_TEXT_BYTES
    const text = textIn(new Uint8Array(await part.arrayBuffer()), isCut)
    return text === undefined ? { kind: 'other' } : { kind, text, isCut }
  }
  await part.body?.cancel()
  if (subtype === 'pdf') return { kind: 'pdf', url: addressOf(path) }
  return kind === 'image' || kind === 'audio' || kind === 'video' ? { kind, url: addressOf(path) } : { kind: 'other' }
}

/** Unpins a file or deletes it from its folder, if it is still what the person saw. */
import type { listFolderFiles, listFolders, removeFolderFile } from '../../../../../files/folders/device/routes.ts'
import type { getName, removeName } from '../../../../../../files/names/routes.ts'
import type { NameDocument } from '../../../../../../files/names/schemas.ts'
import type { showNameHistory } from '../../../../../../files/pins/name-routes.ts'
import type { addPin, getPin, removePin } from '../../../../../../files/pins/routes.ts'
import { allNamesOf } from '../../../../../../files/pins/marks/name-text.ts'
import type { PinClaim, PinDocument } from '../../../../../../files/pins/schemas.ts'
import type { Action } from '../../action.ts'
import { ApiError, get, post } from '../../api.ts'
import { bytes, count, date, list } from '../../format.ts'
import { t } from '../../words.ts'
import { folderPath, isDirectory, type Entry, type Pin } from './listing.ts'
import { renaming } from './names.ts'
import { hrefOf, placeOf, TOP, type Place } from './places.ts'
import { uploads } from './upload.ts'

/** The page lists no more versions of a name than this. */
export const MAX_VERSIONS = 1000

const isOwners = ({ kind }: PinClaim): boolean => kind === 'owner' || kind.endsWith('glyph')

/** False if only jobs, names or other features keep the content. */
export const isOwned = ({ claims }: Pin): boolean => claims?.some(isOwners) ?? true

function claimText({ kind, id = '', expires }: PinClaim): string {
  const [first] = id.split('/')
  const who = {
    owner: t('another node’s pin'),
    name: t('the name {0}', id.startsWith('ipns/') ? `/${id}` : `@${id}`),
    versions: t('another node’s pin'),
    glyph: t('a glyph'),
    privateglyph: t('a glyph'),
    token: t('the token of {0}', id),
    job: t('a job'),
    update: t('an update'),
    host: t('the tenant {0}', first),
    folder: t('a private folder'),
    readings: t('the readings of {0}', first),
  }[kind]
  return expires === null ? who : t('{0} (until {1})', who, date(expires))
}

/** Says what keeps a pin besides its owner, and when it ends by itself. It is empty for an ordinary pin. */
export function keepersOf({ claims = [], expires }: Pick<Pin, 'claims' | 'expires'>): string {
  const others = claims.filter((claim) => !isOwners(claim))
  if (others.length > 0) return t('Kept for: {0}.', list(others.map(claimText)))
  return expires === null ? '' : t('Pinned until {0}.', date(expires))
}

const changed = (name: string): ApiError =>
  new ApiError('E_PAGE_OUTDATED', t('“{0}” has changed since it was shown, so nothing was done.', name))

/** @throws {ApiError} if the pin is gone, or has other names than those that were shown */
export async function unchanged(seen: Pin, name: string): Promise<PinDocument> {
  const pin = await get<typeof getPin>('/api/v1/pins/get', { path: seen.cid })
  if (allNamesOf(pin).toSorted().join('\n') !== allNamesOf(seen).toSorted().join('\n')) throw changed(name)
  return pin
}

/** An empty `to` removes the name. */
export async function rename(seen: Pin, from: string, to: string): Promise<void> {
  const asked = { path: seen.cid, ...renaming(await unchanged(seen, from), from, to), keepExpiry: true }
  const names = allNamesOf((await post<typeof addPin>('/api/v1/pins/add', asked)) as PinDocument)
  if (to === '' ? !names.includes(from) : names.includes(to)) return
  throw new ApiError('E_FORBIDDEN', t('Others have pinned the same content, so this node cannot change its names.'))
}

/** Leaves the place of something that is gone. */
function leave({ source, root, path }: Place, to: string): void {
  const here = location.hash.startsWith(TOP) ? placeOf(location.hash.slice(TOP.length)) : undefined
  if (here?.source === source && here.root === root && path.every((name, at) => here.path[at] === name))
    location.hash = to
}

/** A second click must not open a second question while the first one is being prepared. */
let isPreparing = false

/** @returns the pin, and the name's newest version if the pin is a version of that name */
async function lookUp(given: Pin | string, name: string): Promise<[Pin, NameDocument?]> {
  const pin = typeof given === 'string' ? await get<typeof getPin>('/api/v1/pins/get', { path: given }) : given
  if (!Object.hasOwn(pin.added ?? {}, name)) return [pin]
  return get<typeof getName>('/api/v1/names/get', { name }).then(
    (newest) => [pin, newest],
    // A node without a cell, and a pin that still waits for its cell, have names without versions.
    () => [pin],
  )
}

/**
 * @param given - the pin as it was shown, or its CID
 * @param allClaims - also ends the claims of jobs
 * @param ended - is called before the result is shown
 */
export async function unpin(
  action: Action,
  given: Pin | string,
  name: string,
  allClaims = false,
  ended?: () => void,
): Promise<boolean> {
  if (isPreparing) return false
  isPreparing = true
  const asked = lookUp(given, name).finally(() => (isPreparing = false))
  const [seen, newest] = await asked.catch(() => [])
  if (seen === undefined) return action.run(() => asked, { name: t('Unpin {0}', name) })
  if (!allClaims && newest?.kind === 'added' && newest.count! > 1) return dropVersions(action, seen.cid, newest, ended)
  const others = allClaims ? [] : allNamesOf(seen).filter((other) => other !== name)
  const loss = allClaims
    ? t('A job that has yet to read {0} then fails, and every node may delete its copy.', name)
    : others.length > 0
      ? t('The name {0} is removed. The same content stays pinned as {1}.', name, list(others))
      : t('Every node may then delete its copy of {0}.', name)
  const work = async (): Promise<PinClaim[]> => {
    const remove = () => post<typeof removePin>('/api/v1/pins/rm', { path: seen.cid, ...(allClaims && { allClaims }) })
    const answer = await (others.length > 0 ? rename(seen, name, '') : unchanged(seen, name).then(remove))
    uploads.forget((upload) => upload.cid === seen.cid && (others.length === 0 || upload.name === name))
    ended?.()
    leave({ source: 'pin', root: seen.cid, path: [] }, TOP)
    return answer?.remaining ?? []
  }
  const done = (remaining: PinClaim[]) =>
    remaining.length === 0
      ? t('{0} is unpinned.', name)
      : t('{0} stays pinned, because it is kept for: {1}.', name, list(remaining.map(claimText)))
  return action.run(work, { ask: { loss, verb: t('Unpin') }, name: t('Unpin {0}', name), done })
}

/** The newest version stands for its whole name, and an earlier one only for itself. */
function dropVersions(action: Action, cid: string, newest: NameDocument, ended?: () => void): Promise<boolean> {
  const [{ name }, isWhole] = [newest, newest.cid === cid]
  const work = async (): Promise<void> => {
    const { versions } = await get<typeof showNameHistory>('/api/v1/names/history', { name, limit: MAX_VERSIONS })
    const meant = versions.filter((version) => version.cid === cid)
    if (versions[0]?.number !== newest.number || meant.length === 0) throw changed(name)
    for (const at of isWhole ? [undefined] : meant.map(({ number }) => String(number)))
      await post<typeof removeName>('/api/v1/names/rm', { name, at, was: newest.cid })
    uploads.forget((upload) => upload.name === name && (isWhole || upload.cid === cid))
    ended?.()
    leave({ source: 'pin', root: cid, path: [] }, TOP)
  }
  const loss = isWhole
    ? t(
        '{0} is removed with all its {1} versions, and every node may then delete its copies.',
        name,
        count(newest.count!),
      )
    : t('This earlier version of {0} is dropped. The newest one stays.', name)
  const done = () => (isWhole ? t('{0} is unpinned.', name) : t('The earlier version of {0} is dropped.', name))
  return action.run(work, { ask: { loss, verb: t('Unpin') }, name: t('Unpin {0}', name), done })
}

/** Unpins an entry at the top, or deletes a file or a directory of a folder. */
export function remove(action: Action, entry: Entry): Promise<boolean> {
  const { place, name, time, size, pin } = entry
  if (place.source === 'pin') return unpin(action, pin ?? place.root, name)
  const path = place.path.join('/')
  const work = async (): Promise<string> => {
    const now = await get<typeof listFolderFiles>(folderPath(place, 'files'), { path } as never)
    if (now.modified !== time || now.size !== size || now.stamp === undefined) throw changed(name)
    await post<typeof removeFolderFile>(folderPath(place, 'trash'), { path, seen: [now.stamp] } as never)
    leave(place, hrefOf({ ...place, path: place.path.slice(0, -1) }))
    // A folder pauses by itself if a large part of it vanishes.
    const { folders } = await get<typeof listFolders>('/api/v1/folders', {})
    return folders.some((one) => [one.name, one.id].includes(place.root) && one.state === 'paused')
      ? t(
          '{0} is deleted on this device. The folder is paused, so the other devices keep it until you resume it.',
          name,
        )
      : t('{0} is deleted.', name)
  }
  const what = isDirectory(entry) ? t('{0} with all its files ({1})', name, bytes(size ?? 0)) : name
  const loss = t('{0} is deleted on all devices. The folder’s trash and saved versions keep it for a while.', what)
  return action.run(work, { ask: { loss, verb: t('Delete') }, name: t('Delete {0}', name), done: (text) => text })
}

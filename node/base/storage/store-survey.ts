// Decides whether each store is the one that the node has used. Nothing here writes.
import { existsSync, lstatSync, readdirSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { z } from 'zod'
import type { Paths } from '../config/paths.ts'
import { findExisting, isMountPoint, readMounts } from '../system/mounts.ts'
import { listStores, readJson, readOwnerMark, readStoreList, toListed } from './store-marks.ts'
import type { Entry, Mark, Store, StoreList } from './store-marks.ts'

/**
 * `sound`: the store may be used, even if it has no mark yet. `none`: nothing is there, and the node may make a store.
 * `unreadable` is left for the opening of the store to report. `outdated`: an earlier copy of the node's own store.
 */
type StoreState = 'sound' | 'none' | 'unreadable' | StoreFault
export type StoreFault = 'missing' | 'dangling' | 'foreign' | 'outdated'

export interface Surveyed extends Store {
  state: StoreState
  mark: Mark | undefined
  isLink: boolean
  isApart: boolean
}

export interface SurveyInit {
  /** With those of the configuration applied. */
  paths: Paths
  role: string
  /** Undefined if the key cannot be read. */
  peerId: string | undefined
}

export const isFault = (state: StoreState): state is StoreFault => !['sound', 'none', 'unreadable'].includes(state)

/** A mount point may hold other files, such as a note that its disk is not mounted. */
const STORE_FILE = /^(OWNER|\.owner|CURRENT|recorded)$|^\d+\.(log|ldb|pack)$|\.data$/

function hasFiles(directory: string, depth = 1): boolean {
  return readdirSync(directory, { withFileTypes: true }).some((entry) =>
    entry.isDirectory()
      ? depth > 0 && entry.name !== 'lost+found' && hasFiles(join(directory, entry.name), depth - 1)
      : STORE_FILE.test(entry.name),
  )
}

/** The stores inside one that is absent or at fault are left out. */
export function surveyStores({ paths, role, peerId }: SurveyInit): { list: StoreList; stores: Surveyed[] } {
  const { root } = paths
  const [all, mounts] = [listStores(paths), readMounts()]
  const list = readStoreList(root) ?? inferList(paths, role)
  const isOwn = ({ node }: Mark): boolean => peerId === undefined || [peerId, list.node].includes(node)
  const liesApart = (path: string): boolean =>
    statSync(path).dev !== statSync(root).dev || (path !== findExisting(root) && isMountPoint(path, mounts))

  /** A person who names a new place while the old store is still there has asked for a new store. */
  const findExpected = ({ name, path }: Store): Entry | undefined => {
    const entry = list.stores[name]
    if (entry?.path === undefined) return undefined
    const listed = resolve(root, entry.path)
    return listed !== path && readOwnerMark(listed)?.store === name ? undefined : entry
  }

  /** Moving a directory away is a documented remedy for all but the blocks alone, but an unmounted disk moves nothing. */
  const wasMovedAway = ({ name, path }: Store, { isApart }: Entry): boolean => {
    const parent = dirname(path)
    if (['trial', 'ready'].some((end) => existsSync(`${path}.${end}`))) return true
    if (name === 'blocks' && existsSync(paths.data)) return false
    if (!existsSync(parent) || (isApart && !liesApart(findExisting(parent)))) return false
    const neighbours = all.filter((other) => [other.path, dirname(other.path)].includes(parent))
    return parent === root || neighbours.some((other) => existsSync(other.path) && hasFiles(other.path))
  }

  const look = (store: Store): Surveyed => {
    const [{ name, path }, expected, mark] = [store, findExpected(store), readOwnerMark(store.path)]
    const [status, target] = [lstatSync(path, { throwIfNoEntry: false }), statSync(path, { throwIfNoEntry: false })]
    const isLink = status?.isSymbolicLink() === true
    const isApart = status?.isDirectory() === true && liesApart(findExisting(path))
    const judge = (): StoreState => {
      if (status === undefined) return expected === undefined || wasMovedAway(store, expected) ? 'none' : 'missing'
      if (target === undefined) return 'dangling'
      if (!target.isDirectory()) return 'unreadable'
      if (mark !== undefined && (!isOwn(mark) || mark.store !== name)) return 'foreign'
      if (expected === undefined) return 'sound'
      if (mark !== undefined) return mark.edition < expected.edition ? 'outdated' : 'sound'
      // An earlier release and a repair make stores without marks, but never beneath a disk that has the marked one.
      return (expected.isApart && !isApart && !isLink) || !hasFiles(path) ? 'missing' : 'sound'
    }
    return { ...store, mark, isLink, isApart, state: judge() }
  }

  const stores: Surveyed[] = []
  for (const store of all) {
    if (stores.some(({ name, state }) => state !== 'sound' && store.name.startsWith(`${name}/`))) continue
    try {
      stores.push(look(store))
    } catch {
      stores.push({ ...store, state: 'unreadable', mark: undefined, isLink: false, isApart: false })
    }
  }
  return { list, stores }
}

/** Earlier releases kept no list, but a node that has run has left none of these directories empty. */
function inferList(paths: Paths, role: string): StoreList {
  const mayBeEmpty = ['memory', 'mesh/wal', 'blocks/packs', ...(role === 'relay' ? ['blocks'] : [])]
  const stores = listStores(paths).filter(({ isOptional }) => !isOptional)
  const hasRun = stores.some(({ path }) => existsSync(join(path, 'CURRENT')))
  const outside = readJson(join(paths.root, 'outside.json'), z.array(z.string())) ?? []
  const used = stores.filter(({ name, path }) =>
    existsSync(path) ? !mayBeEmpty.includes(name) && (hasRun || outside.includes(path)) : outside.includes(path),
  )
  const entryOf = (path: string): Entry => ({ path: toListed(paths.root, path), edition: 0, isApart: false })
  return { stores: Object.fromEntries(used.map(({ name, path }) => [name, entryOf(path)])) }
}

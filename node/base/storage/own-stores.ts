// Keeps a node from using any store but its own, and from beginning a new one in the place of a missing disk.
import { readlinkSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { command, suggest, type Advice } from '../../../protocols/shared/advice.ts'
import { CodedError, isCase } from '../../../protocols/shared/errors.ts'
import { isMountPoint } from '../system/mounts.ts'
import { listStores, readStoreList, toListed, writeOwnerMark, writeStoreList } from './store-marks.ts'
import type { Entry } from './store-marks.ts'
import { isFault, surveyStores, type Surveyed, type SurveyInit } from './store-survey.ts'

/** These stores have always refused another node, and programs may check the codes. */
const FOREIGN_CODES: Record<string, string> = { cell: 'E_CELL_LOG_FOREIGN', mesh: 'E_MESH_STORE_FOREIGN' }

export function findStoreFaults(init: SurveyInit): Surveyed[] {
  return surveyStores(init).stores.filter(({ state }) => isFault(state))
}

export function describeStoreFault({ name, path, state, mark }: Surveyed): string {
  if (state === 'foreign')
    return `${path} holds the store ${mark!.store} of the node ${mark!.node}, not this node’s ${name}`
  if (state === 'outdated')
    return `${path} holds an earlier copy of this node’s store, which lacks what was stored since`
  const missing = `the data that this node kept in ${path} is missing`
  return state === 'dangling' ? `${missing}, because its link to ${readlinkSync(path)} leads nowhere` : missing
}

/** `recover` sets the store of another node aside by renaming it, which is impossible for a mount point. */
export const isImmovable = ({ state, path, isLink }: Surveyed): boolean =>
  state === 'foreign' && !isLink && isMountPoint(path)

export function adviseOnStoreFaults(faults: readonly Surveyed[]): Advice {
  const immovable = faults.find(isImmovable)
  if (immovable !== undefined)
    return suggest`mount the right drive at ${immovable.path}. If this node is to take that drive over, move the other node’s files off it, and start again`
  const giveUp = command('recover', ['--new-store', ...faults.map(({ name }) => name)], { if: 'content-lost' })
  if (faults.every(({ state }) => state === 'outdated'))
    return suggest`mount its drive, or put the newer directory back. To continue with this copy, run ${giveUp}`
  return faults.some(({ state }) => state === 'foreign')
    ? suggest`mount its drive, or give this node a directory of its own. If the other node is gone for good, run ${giveUp}, which sets that node’s store aside`
    : suggest`mount its drive, or put the right directory back. If that is gone for good, run ${giveUp}`
}

/** @throws {CodedError} E_STORAGE_UNWRITABLE, E_CELL_LOG_FOREIGN or E_MESH_STORE_FOREIGN, unless there is no fault */
export function refuseStoreFaults(faults: readonly Surveyed[]): void {
  const [first] = faults
  if (first === undefined) return
  const names = faults.map(({ name }) => name)
  const code = (first.state === 'foreign' && FOREIGN_CODES[first.name.split('/')[0]!]) || 'E_STORAGE_UNWRITABLE'
  throw new CodedError(code, faults.map(describeStoreFault).join('; '), {
    hint: adviseOnStoreFaults(faults),
    details: { kind: 'missing-store', subject: first.path, values: names },
  })
}

/**
 * Marks the stores that exist, and lists them. The caller holds the node's lock.
 *
 * @returns the directories that are still to be marked when they appear
 * @throws {CodedError} only if a file system cannot serve, because a full disk must not stop the start
 */
export async function markStores(init: SurveyInit): Promise<string[]> {
  const [{ root }, node] = [init.paths, init.peerId]
  if (node === undefined) return []
  const { list, stores } = surveyStores(init)
  const tolerate = (error: unknown): false => {
    if (isCase(error, 'unfit-file-system')) throw error
    return false
  }
  const entries = { ...list.stores }
  let isComplete = true
  const update = async ({ name, path, state, mark, isLink, isApart, isOptional }: Surveyed): Promise<void> => {
    if (state === 'none' || (state === 'sound' && isOptional && !isLink && !isApart)) {
      for (const [other, { path: _, ...rest }] of Object.entries(entries))
        if (`${other}/`.startsWith(`${name}/`)) entries[other] = rest
    } else if (state === 'sound') {
      const before: Entry = entries[name] ?? { edition: 0, isApart: false }
      // A copy of a store that has moved to another disk may still lie beneath the mount point.
      const edition = Math.max(mark?.edition ?? 0, before.edition + Number(isApart && !before.isApart))
      const wanted = { node, store: name, edition }
      if (isDeepStrictEqual(mark, wanted) || (await writeOwnerMark(path, wanted).then(() => true, tolerate)))
        entries[name] = { path: toListed(root, path), edition, isApart }
      else isComplete = false
    } else isComplete = false
  }
  await Promise.all(stores.map(update))
  const next = { node: isComplete ? node : (list.node ?? node), stores: entries }
  if (!isDeepStrictEqual(next, readStoreList(root))) await writeStoreList(root, next).catch(tolerate)
  const unlisted = listStores(init.paths).filter(({ name, isOptional }) => !isOptional && !entries[name]?.path)
  return unlisted.map(({ path }) => path)
}

/** Lets the node begin these stores anew. If a disk returns after that, its store is refused as an earlier copy. */
export async function giveUpStores(init: SurveyInit, names: readonly string[]): Promise<void> {
  const { list } = surveyStores(init)
  for (const [name, { edition }] of Object.entries(list.stores))
    if (names.some((one) => `${name}/`.startsWith(`${one}/`)))
      list.stores[name] = { edition: edition + 1, isApart: false }
  await writeStoreList(init.paths.root, list)
}

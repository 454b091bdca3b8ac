import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { generationOf, revocations, takeOverPins } from '../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import {
  finishSwap,
  openStoredState,
  originOf,
  startGeneration,
  readSuperseded,
  type Lookout,
  type ScratchTree,
} from '../../mesh/cell/index.ts'
import type { Paths } from '../../base/config/paths.ts'
import { writeConfig } from '../../base/config/node-config.ts'
import type { Workplace } from '../../base/cli/workplace.ts'
import { ensureDataDirectory, ensureDirectory, writeFileDurable } from '../../base/storage/files.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { hasStores } from './archive.ts'
import { commitRestore, stagedOf } from './commit.ts'
import { withoutPlaces } from './config-file.ts'
import type { Section } from './frames.ts'
import type { Identity } from './identity.ts'
import { placesOf } from './places.ts'
import { restoredState } from './state.ts'
import { hasChain, isWhole, unpack } from './stores.ts'
import type { Verified } from './verify.ts'
import { FROM_BACKUP, nameJournalOwner } from '../../records/journal/index.ts'

/** A trial may run beside the real node, so it takes none of its ports. The other defaults reach nothing outside the machine. */
const TRIAL_CONFIG = {
  'api.port': '0',
  'network.listen': '/ip4/127.0.0.1/tcp/0',
  'network.mdns': 'false',
  'update.method': 'off',
}

export interface RestoreInit {
  backup: Verified
  /** Holds the backup's state if that is large. */
  scratch: ScratchTree
  /** Reads the backup again. */
  chunks: () => AsyncIterable<Uint8Array>
  identity: Identity
  lookout: Lookout | 'diagnosed' | 'new mesh'
  /** Its lock is held, and its paths are those of the configuration. */
  place: Workplace
  signal: AbortSignal
}

/**
 * Prepares everything beside its final place, and then commits. A failure before the commit leaves the node as it was.
 *
 * @returns the number of the cell's new generation, and where the replaced files are kept
 */
export async function restore(init: RestoreInit): Promise<{ generation: number; kept: string[] }> {
  const { paths } = init.place
  const places = placesOf(paths)
  const staged = [...Object.values(places), placeEarlierJournal(init), paths.key, paths.certificate, paths.genesis].map(
    stagedOf,
  )
  const leftovers = [...staged, ...['new', 'ready'].map((end) => `${stagedOf(places.cell)}.${end}`)]
  const made = [paths.blocks, dirname(places.chain), paths.config].filter((path) => !existsSync(path))
  await removeAll(leftovers)
  let prepared: { targets: string[]; generation: number }
  try {
    prepared = await prepare(init)
    init.signal.throwIfAborted()
    await configure(init)
  } catch (error) {
    await removeAll([...leftovers, ...made])
    throw error
  }
  return { generation: prepared.generation, kept: await commitRestore(paths.root, prepared.targets) }
}

async function prepare(init: RestoreInit): Promise<{ targets: string[]; generation: number }> {
  const { backup, identity, place } = init
  const { paths } = place
  const places = placesOf(paths)
  const hasBlocks = backup.header.content || existsSync(paths.blocks)
  const replaced = await storesToReplace(init)
  const targets = [...replaced.values(), places.cell]
  // The log of this node's own votes stays if it is whole, because it keeps the node from voting twice at one height.
  const hasOwnVotes = identity.isOwnDirectory && (await isWhole(places.wal))
  if (replaced.has('chain') && existsSync(places.wal) && !hasOwnVotes) targets.push(places.wal)
  // A journal that the node cannot continue may still hold memory that it lacks.
  const earlier = identity.kind === 'same' && replaced.has('journal') ? undefined : placeEarlierJournal(init)
  if (earlier !== undefined && !existsSync(earlier)) targets.push(earlier)
  for (const target of targets) if (target !== places.cell) await ensureDirectory(stagedOf(target))
  // The databases name their node, so they serve no other.
  const filled = identity.kind === 'same' ? [...replaced] : []
  const databases = new Map(filled.map(([section, target]) => [section, stagedOf(target)]))
  if (earlier !== undefined && targets.includes(earlier)) databases.set('journal', stagedOf(earlier))
  const blocks = backup.header.content ? paths.blocks : undefined
  // The list of foreign blocks is local data.
  const hasList = databases.has('db') && hasStores(backup)
  const knowsForeign = hasList || !replaced.has('db') || !(await loadRescue()).mayHaveForeignBlocks?.(backup.tree)
  await unpack(init.chunks(), { databases, blocks, knowsForeign, digest: backup.digest })
  if (databases.has('journal')) await nameJournalOwner(databases.get('journal')!, backup.header)
  let tree = await restoredState(backup, identity, hasBlocks)
  for (tree of takeOverPins(tree, identity.peerId)) {
    init.signal.throwIfAborted()
    await init.scratch.relieve(tree)
  }
  const { number } = await startGeneration({
    directory: stagedOf(places.cell),
    owner: { meshId: identity.meshId, peerId: identity.peerId, cell: backup.header.cell },
    origin: originOf({ genesis: identity.genesis, self: backup.header }),
    lookout: init.lookout,
    tree,
    cause: 'restore',
    ...(await laterKnowledge(places.cell, identity)),
  })
  return { targets: [...targets, ...(await stageFiles(paths, identity, backup))], generation: number }
}

function placeEarlierJournal({ place, backup }: RestoreInit): string {
  return join(place.paths.root, FROM_BACKUP + hash('sha256', backup.digest).slice(0, 12))
}

/** A store of this node that is whole is newer than that of the backup, and stays. */
async function storesToReplace({ backup, identity, place }: RestoreInit): Promise<Map<Section, string>> {
  const { db, chain, journal } = placesOf(place.paths)
  const { isOwnDirectory, kind } = identity
  const replaced = new Map<Section, string>()
  if (!isOwnDirectory || !(await isWhole(db))) replaced.set('db', db)
  if (!isOwnDirectory || !(await isWhole(journal))) replaced.set('journal', journal)
  const height = kind === 'same' ? backup.header.height : 0
  if (!isOwnDirectory || !(await hasChain(chain, identity, height))) replaced.set('chain', chain)
  return replaced
}

/** A restore must not undo a revocation, or reuse the number of a generation, that the directory still knows of. */
async function laterKnowledge(
  directory: string,
  { kind, peerId }: Identity,
): Promise<{ above: number; revoke: string[] }> {
  if (kind === 'new') return { above: 0, revoke: [] }
  await finishSwap(directory)
  const known = (await readSuperseded(directory))?.number ?? 0
  const stored = await openStoredState(directory)
  if (stored === undefined) return { above: known, revoke: [] }
  const later = { above: known, revoke: [] as string[] }
  try {
    later.above = Math.max(known, generationOf(stored.tree)?.number ?? 0)
    for (const one of revocations(stored.tree)) if (one.peerId !== peerId) later.revoke.push(one.peerId)
  } catch (error) {
    // Damage may be the reason for the restore. What could be read still counts.
    if (codeOf(error) !== 'E_CELL_STATE_CORRUPT') throw error
  } finally {
    await stored.close()
  }
  return later
}

async function stageFiles(
  paths: Paths,
  { files, kind, isOwnDirectory }: Identity,
  backup: Verified,
): Promise<string[]> {
  const staged = new Map(Object.entries(files).map(([name, bytes]) => [paths[name as keyof typeof files], bytes]))
  if (kind === 'same' && !isOwnDirectory)
    for (const [name, bytes] of backup.localFiles) staged.set(join(paths.root, name), bytes)
  for (const [target, bytes] of staged) {
    await ensureDataDirectory(dirname(target))
    await writeFileDurable(stagedOf(target), bytes)
  }
  return [...staged.keys()]
}

/** A configuration that is there stays. This comes before the commit, because a node reads it before anything else. */
async function configure({ backup: { header, files }, identity, place }: RestoreInit): Promise<void> {
  const isThere = existsSync(place.paths.config)
  if (isThere && identity.kind === 'member') return
  if (!isThere && files.config !== undefined && !identity.isTrial)
    await writeFileDurable(place.paths.config, withoutPlaces(files.config))
  const alone = identity.kind === 'new' ? { 'network.bootstrap': '[]' } : {}
  await writeConfig(place, {
    name: header.name,
    'node.role': 'full',
    'node.cell': header.cell,
    ...alone,
    ...(identity.isTrial && TRIAL_CONFIG),
  })
}

async function removeAll(paths: readonly string[]): Promise<void> {
  for (const path of paths) await rm(path, { recursive: true, force: true })
}

import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { confirm } from '../../base/cli/confirm.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { createTemporary, keptIn } from '../../base/cli/output.ts'
import { list, printable } from '../../base/cli/text.ts'
import { loadConfig } from '../../base/config/node-config.ts'
import { applyConfiguredPaths, resolvePaths, type Paths } from '../../base/config/paths.ts'
import { prepareSurvey } from '../../base/host/drives.ts'
import { findStoreFaults, refuseStoreFaults } from '../../base/storage/own-stores.ts'
import { requireMovable } from '../../base/storage/storage-error.ts'
import { forgetStores } from '../../base/storage/store-marks.ts'
import { becomeOwner } from '../../base/system/owner.ts'
import { atWorkplace, type Workplace } from '../../base/cli/workplace.ts'
import { sealOf } from '../../base/sealing/node-key.ts'
import { writeFileDurable } from '../../base/storage/files.ts'
import { temporaryParent } from '../../base/storage/temporary.ts'
import { openStoredState, ScratchTree, type Lookout } from '../../mesh/cell/index.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { finishRestore } from './commit.ts'
import { identityFor, identityOfTrial, lostKeyOf } from './identity.ts'
import { Whereabouts } from './living.ts'
import { faultsOfConfig, notesOn } from './notes.ts'
import { placesOf } from './places.ts'
import { reportIncomplete } from './report.ts'
import { restore } from './restore.ts'
import { chunksOfFile, verifyBackup, type Verified } from './verify.ts'

export interface RestoreFlags {
  key?: string
  keyOnly?: true
  try?: true
  yes?: true
  /** From `kairos recover`: the peer ids of the stolen members, which may answer. */
  stolen?: readonly string[]
  /** Whether the node that has made the backup is stolen too. */
  isSelfStolen?: boolean
  /** Whether `kairos recover` has started the node of this directory, and has judged from there who runs. */
  isDiagnosed?: boolean
}

/** Verifies the whole backup before it touches the directory. A pipe cannot be read twice, so it is copied first. */
export async function runRestore(io: Io, file: string, flags: RestoreFlags): Promise<void> {
  const isPipe = file === '-' || (await stat(file).catch(() => undefined))?.isFIFO() === true
  const paths = resolvePaths({ path: io.flags.path, env: io.env })
  // The temporary files are still needed while the directory is changed.
  becomeOwner(paths, io)
  const { root } = paths
  const temporary = isPipe ? createTemporary(temporaryParent(root)) : undefined
  const scratch = new ScratchTree(() => createTemporary(temporaryParent(root, { isLarge: true })))
  try {
    const source = temporary === undefined ? file : join(temporary.path, 'backup')
    const given = file === '-' ? io.stdin : chunksOfFile(file, io.signal)
    const whereabouts = new Whereabouts()
    const chunks = isPipe ? keptIn(source, given) : given
    const backup = await verifyBackup(chunks, (subtrees) => scratch.store(subtrees), whereabouts.onFrame)
    await atWorkplace(io, (place) => restoreAt(io, place, { backup, scratch, source, whereabouts, flags }))
  } finally {
    await scratch.remove()
    await temporary?.remove()
  }
}

interface Request {
  backup: Verified
  scratch: ScratchTree
  source: string
  whereabouts: Whereabouts
  flags: RestoreFlags
}

async function restoreAt(io: Io, { paths: given, env }: Workplace, request: Request): Promise<void> {
  const { backup, scratch, source, flags } = request
  await finishRestore(given.root)
  const { config } = await loadConfig({ path: given.config, env })
  const paths = applyConfiguredPaths(given, config)
  if (flags.keyOnly === true) {
    await writeFileDurable(paths.key, await lostKeyOf(backup, paths, config))
    await io.document({ peerId: backup.header.peerId, key: paths.key }, () => `restored ${paths.key}`)
    return advise(io, `next: ${kairos('up', '')}, or ${kairos('run', '')} in this terminal`)
  }
  const identity = await (flags.try ? identityOfTrial(backup, paths) : identityFor(backup, paths, config, flags.key))
  // Whoever has deleted the blocks and restores a backup has asked for new ones.
  const isDeleted = !existsSync(paths.blocks) && dirname(paths.blocks) === paths.root
  const faults = findStoreFaults(await prepareSurvey(paths, config.node.role))
  refuseStoreFaults(faults.filter(({ name, state }) => !(name === 'blocks' && state === 'missing' && isDeleted)))
  requireMovable(placesOf(paths).cell)
  const unasked = identity.kind === 'new' ? 'new mesh' : flags.isDiagnosed ? 'diagnosed' : undefined
  const lookout = unasked ?? (await createLookout(io, paths, config.network.bootstrap, request))
  // The new generation asks again, but unpacking the content may take hours.
  if (typeof lookout !== 'string') await lookout.requireSilence('restore')
  const { created, pins } = backup.header
  if (flags.yes !== true && existsSync(placesOf(paths).cell))
    await confirm(io, `The cell of the node in ${paths.root} goes back to ${created}, and loses every later write.`)
  const { generation, kept } = await untilTerminated(io, (signal) =>
    restore({
      backup,
      scratch,
      chunks: () => chunksOfFile(source, signal),
      identity,
      lookout,
      place: { paths, env },
      signal,
    }),
  )
  await forgetStores(paths.root, isDeleted ? [paths.blocks] : [], backup.header.peerId)
  const { peerId, meshId, kind } = identity
  const document = { peerId, meshId, isNewMesh: kind === 'new', generation, created, pins, path: paths.root, kept }
  await io.document(document, () =>
    list([
      ['peer', peerId],
      ['mesh', `${meshId}${kind === 'new' ? ' (new)' : ''}`],
      ['cell', printable(`${backup.header.cell}, generation ${generation}, as it was at ${created}`)],
      ...kept.map((path): [string, string] => ['kept', path]),
    ]),
  )
  for (const note of notesOn(backup, identity, await loadRescue())) advise(io, note)
  for (const fault of await faultsOfConfig({ paths, env })) io.stderr.write(`warning: ${fault}\n`)
  advise(
    io,
    flags.try
      ? `next: ${kairos('run', '')} in this terminal`
      : `next: ${kairos('up', '')}, or ${kairos('run', '')} in this terminal`,
  )
  reportIncomplete(io, backup)
  const seal = await sealOf(paths.key)
  if (seal?.with === 'tpm') await (await import('./run-seal.ts')).countRestore(io, paths.key, seal)
}

/** The directory of a node may know members and addresses that are later than the backup. */
async function createLookout(io: Io, paths: Paths, bootstrap: readonly string[], request: Request): Promise<Lookout> {
  const {
    backup,
    whereabouts,
    flags: { stolen = [], isSelfStolen },
  } = request
  const excused = isSelfStolen ? [...stolen, backup.header.peerId] : stolen
  const lookout = await whereabouts.createLookout(backup, io.signal, excused)
  lookout.addAddresses(bootstrap)
  await lookout.addStored(paths.data)
  const stored = await openStoredState(placesOf(paths).cell)
  try {
    if (stored !== undefined) lookout.addMembers(stored.tree)
  } catch (error) {
    // Damage may be the reason for the restore.
    if (codeOf(error) !== 'E_CELL_STATE_CORRUPT') throw error
  } finally {
    await stored?.close()
  }
  return lookout
}

/** SIGTERM and SIGHUP would end the process at once. Here they abort the work as Ctrl-C does, so that it cleans up. */
async function untilTerminated<T>(io: Io, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const terminated = new AbortController()
  const abort = () => terminated.abort(new CodedError('E_INTERRUPTED', 'the restore was interrupted before its commit'))
  process.once('SIGTERM', abort).once('SIGHUP', abort)
  try {
    return await work(anySignal([io.signal, terminated.signal]))
  } finally {
    process.off('SIGTERM', abort).off('SIGHUP', abort)
  }
}

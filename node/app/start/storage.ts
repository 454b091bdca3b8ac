import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { clockConfigOf } from '../../mesh/time/config.ts'
import { NodeClock } from '../../mesh/time/node-clock.ts'
import { prepareSurvey } from '../../base/host/drives.ts'
import { prepareDirectories, requireNode } from '../../base/host/preflight.ts'
import type { CellRecord } from '../../mesh/membership/cell-record.ts'
import { openIdentity } from '../../mesh/membership/identity.ts'
import type { Membership } from '../../mesh/membership/membership.ts'
import { mendMembershipFiles } from '../../mesh/membership/spare-files.ts'
import { importSigningKey } from '../../mesh/network/transport/signing-key.ts'
import { openNodeKey, SEALED_STORES, sealOf, type AskPassphrase } from '../../base/sealing/node-key.ts'
import type { Sealing } from '../../base/sealing/start.ts'
import { openDatabase, type Database } from '../../base/storage/database.ts'
import { ensureDirectory } from '../../base/storage/files.ts'
import { acquireLock } from '../../base/storage/lock.ts'
import { findStoreFaults, markStores, refuseStoreFaults } from '../../base/storage/own-stores.ts'
import { adjustReserves } from '../../base/storage/reserve.ts'
import { RECOVER_HINT } from '../../base/storage/storage-error.ts'
import { requireOwner } from '../../base/system/owner.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { Runtime } from './runtime.ts'

/** What a node reads from its directory before it talks to anybody. */
export interface Stored {
  database: Database
  clock: NodeClock
  privateKey: Ed25519PrivateKey
  membership: Membership
  /** Undefined unless the key is sealed, or was until this start. */
  sealing: Sealing | undefined
  /** Hands the cell's agreed state to admission, which consults it from then on. */
  onCellRecord: (record: CellRecord) => void
}

const RESERVE_EVERY_MS = 10_000
const MARK_EVERY_MS = 10_000

const nothingToRelease = async (): Promise<void> => undefined

/** Locks the node's directory and opens its database, clock and identity. */
export async function openStorage(runtime: Runtime, passphrase?: AskPassphrase): Promise<Stored> {
  const { life, paths, config, fatal } = runtime
  requireOwner(paths)
  await requireNode(paths)
  // Even the lock needs room.
  await keepReserves(runtime, { isStarting: true })
  await life.hold(
    'lock',
    () => ensureDirectory(paths.root).then(() => acquireLock(paths.lock)),
    (lock) => lock.release(),
  )
  for (const { name, beforeOpen } of allFeatures())
    if (beforeOpen) await life.create(name, () => beforeOpen(paths.root))
  await life.hold(
    'stores',
    async () => {
      const survey = await prepareSurvey(paths, config.node.role)
      refuseStoreFaults(findStoreFaults(survey))
      await markStores(survey)
      await prepareDirectories(paths)
    },
    nothingToRelease,
  )
  const database = await life.hold(
    'database',
    () =>
      openDatabase(paths.data, { onFatal: fatal, migrations: 'node', configKey: 'storage.path', remedy: RECOVER_HINT }),
    (open) => open.close(),
  )
  const clock = await life.hold(
    'clock',
    () =>
      NodeClock.open(database.sublevel('clock'), clockConfigOf(config).max_jump_s * 1000, runtime.systemTime, runtime),
    (open) => open.close(),
  )
  runtime.late.clock = clock
  const cellRecord = Promise.withResolvers<CellRecord>()
  const privateKey = await life.hold(
    'key',
    () => openNodeKey(paths.key, passphrase).then(importSigningKey),
    nothingToRelease,
  )
  const membership = await life.hold(
    'identity',
    async () => {
      for (const file of await mendMembershipFiles(paths, database.sublevel('spare-files')))
        runtime.main.warn('a file was missing or damaged and is written again from its copy in the database', { file })
      const store = database.sublevel('admission')
      return openIdentity({ paths, privateKey, config, store, clock, cell: cellRecord.promise, fatal })
    },
    nothingToRelease,
  )
  const sealing = await life.hold(
    'seal',
    () => openSealing(paths.key, privateKey, database),
    async (open) => open?.stop(),
  )
  return { database, clock, privateKey, membership, sealing, onCellRecord: cellRecord.resolve }
}

/** Call this when all stores are open, because opening them may need the room. */
export async function startReserves(runtime: Runtime): Promise<void> {
  const run = () => keepReserves(runtime)
  const task = { name: 'keep room for a full disk', everyMs: RESERVE_EVERY_MS, delayMs: RESERVE_EVERY_MS, run }
  await runtime.life.hold(
    'reserve',
    () => run().then(() => runtime.scheduler.schedule([task])),
    (tasks) => tasks.stop(),
  )
}

/** Call this when all stores are open. The packs and a validator's log of votes may begin later. */
export async function startMarks({ life, paths, config, scheduler }: Runtime): Promise<void> {
  const mark = async () => markStores(await prepareSurvey(paths, config.node.role))
  let unmarked: string[] = []
  const run = async () => void (unmarked.some(existsSync) && (unmarked = await mark()))
  await life.hold(
    'marks',
    async () => {
      unmarked = await mark()
      return scheduler.schedule([{ name: 'mark new stores', everyMs: MARK_EVERY_MS, delayMs: MARK_EVERY_MS, run }])
    },
    (tasks) => tasks.stop().then(run),
  )
}

export async function keepReserves({ paths, main }: Runtime, options?: { isStarting: boolean }): Promise<void> {
  const releasedBytes = await adjustReserves([dirname(paths.data), paths.root, paths.blocks, paths.memory], options)
  if (releasedBytes > 0)
    main.warn('the disk is full, so the node uses its reserve; delete something now (docs/operate/recovery.md)', {
      releasedBytes,
    })
}

async function openSealing(file: string, key: Ed25519PrivateKey, database: Database): Promise<Sealing | undefined> {
  const seal = await sealOf(file)
  let isNeeded = seal !== undefined
  for await (const _ of database.sublevel(SEALED_STORES).keys({ limit: 1 })) isNeeded = true
  if (!isNeeded) return undefined
  return (await import('../../base/sealing/start.ts')).startSealing(file, seal, key, database)
}

import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { PeerId } from '@libp2p/interface'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { printable } from '../../../base/cli/text.ts'
import { optionalService } from '../../../base/host/feature.ts'
import { lasting, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { openDatabase, type Database } from '../../../base/storage/database.ts'
import { readOptional, writeFileDurable } from '../../../base/storage/files.ts'
import { signHead } from '../journal.ts'
import type { KeptRemark } from '../remarks/format.ts'
import type { Remarks } from '../remarks/remarks.ts'
import { RemarkStore } from '../remarks/store.ts'
import type { MemoryDocument } from '../schemas.ts'
import { Archive } from './archive.ts'
import { findDatabases, listJournalsIn, readMeta, writeMeta, type JournalOwner } from './databases.ts'
import { asHolding, Coverage, cutJournal, findWriter, overlaps } from './parts.ts'
import type { Part, StoredJournal, Times } from './parts.ts'
import type { NodeSync } from '../schemas.ts'

/** What the journal uses of the optional feature `memory`. */
export interface PinnedMemory {
  /** Lists the pinned stretches that this cell has sealed. */
  listParts(signal: AbortSignal): Promise<Part[]>
  /** Yields the sealed texts of memories. */
  listRemarks(signal: AbortSignal): AsyncIterable<KeptRemark[]>
  /** Seals now, if the cell keeps its memory. It never rejects. */
  trySeal(signal: AbortSignal): Promise<void>
  /** Begins to keep the memory, unless the cell has decided on that already. */
  keepByDefault(): Promise<void>
  pinSnapshot(taken: TakenSnapshot, asker: Asker): Promise<Pick<MemoryDocument, 'cid' | 'isPinned' | 'reason'>>
}

export interface TakenSnapshot {
  origin: string
  index: number
  entry: Uint8Array
  note: string
  nodes?: NodeSync[]
}

export const pinnedMemory = optionalService<PinnedMemory>('memory')

/** A damaged stretch must not hide the others, and a silent peer must not be asked for each of them. */
const MAX_FAILURES = 4

interface PastInit {
  node: NodeContext
  database: Database
  remarks: Remarks
  /** Lists this node's present and earlier journals, and its copies. */
  listJournals(): Promise<StoredJournal[]>
  keptFrom(): number
  signal: AbortSignal
}

/** All memory on this node, whichever journal it was written to. */
export class Past {
  readonly archive: Archive
  readonly #init: PastInit
  readonly #turn = new Semaphore(1)
  readonly #unread: { directory: string; reason: string }[] = []
  #sealedRemarks: Promise<void> | undefined
  /** Resolves when the databases that were set aside have been read. */
  ready: Promise<void> = Promise.resolve()

  constructor(init: PastInit) {
    this.#init = init
    this.archive = new Archive(init.database.sublevel('archive'))
  }

  async start(): Promise<void> {
    await this.archive.open()
    this.ready = this.#importAll()
  }

  checks(): Finding[] {
    const remedy =
      'other nodes may have copies; keep the directory if you need its memory, and move it elsewhere to end this warning'
    return this.#unread
      .filter(({ directory }) => existsSync(directory))
      .map(({ directory, reason }) =>
        lasting(
          warning('earlier journal', printable(`the memory in ${directory} was not read in full: ${reason}`), remedy),
          'Only its owner can delete that directory.',
        ),
      )
  }

  async listJournals(): Promise<StoredJournal[]> {
    await this.ready
    return this.#init.listJournals()
  }

  /** Lists what this node's disk has, of all nodes or of one node and time. */
  async listParts(about?: { peerId: string; times: Times }): Promise<Part[]> {
    const isMeant = (one: { origin: string }): boolean => about === undefined || findWriter(one) === about.peerId
    const parts: Part[] = []
    for (const journal of (await this.listJournals()).filter(isMeant)) parts.push(...(await cutJournal(journal, about)))
    return [
      ...parts,
      ...this.archive.parts.filter((one) => isMeant(one) && overlaps(one.times, about?.times ?? one.times)),
    ]
  }

  async listPinned(signal: AbortSignal): Promise<Part[]> {
    const { node } = this.#init
    if (!(await node.pins?.countHidden?.())?.agreed) return []
    return (await node.load(pinnedMemory).catch(() => undefined))?.listParts(signal) ?? []
  }

  /** A full node takes the sealed texts once in a run, when a memory's text is first missed. */
  takeSealedRemarks(signal: AbortSignal): Promise<void> {
    const { node, remarks } = this.#init
    const take = async (): Promise<void> => {
      if (!(await node.pins?.countHidden?.())?.agreed) return
      for await (const some of (await node.load(pinnedMemory)).listRemarks(signal)) await remarks.store.put(some)
    }
    return (this.#sealedRemarks ??= take().catch(() => void (this.#sealedRemarks = undefined)))
  }

  /** Stores the entries of these parts that this node lacks. They are durable when this resolves. */
  adopt(parts: readonly Part[]): Promise<void> {
    return this.#turn.run(async () => {
      const { listJournals, keptFrom, signal } = this.#init
      const journals = (await listJournals()).map(asHolding)
      const copied = new Coverage(journals)
      await this.archive.drop(async (part) => (await copied.findLacking(part)) === part.to)
      const held = new Coverage([...journals, ...this.archive.parts])
      const failures: unknown[] = []
      for (const part of parts.filter(({ times }) => times[1] >= keptFrom())) {
        signal.throwIfAborted()
        if (failures.length === MAX_FAILURES) break
        const from = await held.findLacking(part)
        const stretch =
          from < part.to ? await part.load(from).catch((error: unknown) => void failures.push(error)) : undefined
        if (!stretch?.data.entries.some(({ length }) => length > 0)) continue
        await this.#init.remarks.notice({ origin: part.origin, store: stretch }, true)
        held.add(await this.archive.add(stretch))
      }
      if (failures.length > 0) throw failures[0]
    })
  }

  async hasRemarks(): Promise<boolean> {
    for await (const _ of this.#init.remarks.store.all()) return true
    return false
  }

  /** Copies from a peer the texts of all memories that the journals here name, as far as it has them. */
  async takeRemarks(peer: PeerId): Promise<void> {
    const { node, remarks, listJournals } = this.#init
    const isFull = node.membership.member(peer)?.role === 'full'
    for (const journal of await listJournals())
      if (isFull || findWriter(journal) === `${peer}`) await remarks.notice(journal)
    await remarks.fetchFrom(peer)
  }

  /** A text goes with the last entry or stretch that names it. */
  async pruneRemarks(signal: AbortSignal): Promise<void> {
    const oldest = new Map<string, number>()
    const note = (writer: string, time: number): unknown =>
      oldest.set(writer, Math.min(time, oldest.get(writer) ?? time))
    const { node, remarks } = this.#init
    const nowMs = Math.floor(node.clock.cutoff(0))
    for (const journal of await this.listJournals())
      if (journal.store.size > journal.store.first) note(findWriter(journal), await journal.store.firstTime())
    for (const part of [...this.archive.parts, ...(await this.listPinned(signal))])
      note(findWriter(part), part.times[0])
    await remarks.store.prune((writer) => Math.min(nowMs, oldest.get(writer) ?? Math.floor(this.#init.keptFrom())))
  }

  async #importAll(): Promise<void> {
    const { paths, log } = this.#init.node
    for (const { directory, isBackup } of await findDatabases(paths))
      await this.#import(directory, isBackup).catch((error: unknown) => {
        const fields = { directory, reason: messageOf(error) }
        this.#unread.push(fields)
        log.forComponent('kairos:journal').warn('an earlier journal cannot be read in full', fields)
      })
  }

  /** The mark has a half on each side, because either database may be replaced later. */
  async #import(directory: string, isBackup: boolean): Promise<void> {
    const [{ database }, file] = [this.#init, join(directory, 'imported')]
    const mark = (await readOptional(file))?.toString() ?? randomUUID()
    if ((await readMeta(database, `imported-${mark}`)) !== undefined) return
    const other = await openDatabase(directory, { onFatal: () => undefined })
    const hasOwner = await this.#importFrom(other, isBackup).finally(() => other.close())
    if (!hasOwner)
      throw new Error(
        'another cell or an earlier release wrote it; a node with its key reads it as its directory `memory`',
      )
    if (isBackup) return rm(directory, { recursive: true })
    await writeFileDurable(file, mark)
    await writeMeta(database, `imported-${mark}`, '')
  }

  /** @returns false if it cannot tell whose journals the database has besides its copies */
  async #importFrom(other: Database, isBackup: boolean): Promise<boolean> {
    const { membership, privateKey } = this.#init.node
    const owner = JSON.parse((await readMeta(other, 'owner')) ?? 'null') as JournalOwner | null
    // A directory may have served another cell before, whose calls this one must not read.
    if (!isBackup && (owner?.meshId !== membership.meshId || owner.cell !== membership.self.cell)) return false
    await this.#init.remarks.store.put(await Array.fromAsync(new RemarkStore(other).all()))
    const failures: unknown[] = []
    const take = async (journal: StoredJournal): Promise<void> => {
      if (findWriter(journal) === membership.self.peerId) journal.checkpoint = () => signHead(journal, privateKey)
      await this.adopt(await cutJournal(journal, { withUnsigned: true }))
    }
    for await (const open of listJournalsIn(other, owner))
      await open()
        .then(take)
        .catch((error: unknown) => failures.push(error))
    const archive = new Archive(other.sublevel('archive'))
    await archive.open()
    await this.adopt(archive.parts)
    if (failures.length > 0) throw failures[0]
    return owner !== null
  }
}

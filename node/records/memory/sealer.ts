import { hash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import { execute, isMemoryPin, memberOf, pinOf } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../protocols/shared/keyed-lock.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork } from '../../base/http/caller.ts'
import { pinHosting } from '../../files/pins/index.ts'
import { checkStored, copiesOf } from '../../files/pins/index.ts'
import { Coverage, findWriter, journal, type Part } from '../journal/index.ts'
import { memorySet, memorySetKeys, type Settings } from './commands.ts'
import { writeStretch, type Listed } from './format.ts'
import { divide, findFloor, listDistinct, planKeys, planRoots, type KeyChange } from './plan.ts'
import {
  ignoreUnpinned,
  isOpen,
  listParts,
  listPins,
  listRoots,
  pinRoot,
  prepareKeys,
  readFurtherKeys,
  readJournalKeepMs,
  readSettings,
  withBlocks,
  type OpenRoot,
} from './roots.ts'
import { SITE_ROUND_BYTES } from './routes.ts'
import { listSealedRemarks, sealRemarks } from './sealed-remarks.ts'

const DAY_MS = 86_400_000
const QUOTA_SHARE = 0.1
/** Each snapshot takes one of the roots that a host allows. Its entry is in a stretch in any case. */
const MAX_HOSTED_SNAPSHOTS = 1024

/** Seals what the journals on this full node have beyond the pinned stretches, and keeps the pins few. */
export class Sealer {
  /** When this node last sealed all that it had, in Unix ms; 0 if never. */
  sealedAt = 0
  /** Why the last round failed. */
  problem: string | undefined
  /** The light nodes of which the last round has left entries for a later one. */
  waiting: string[] = []
  readonly #node: NodeContext
  readonly #turn = new KeyedLock()
  #isTidy = false
  #hasSealedAll = true

  constructor(node: NodeContext) {
    this.#node = node
  }

  async start(): Promise<void> {
    this.sealedAt = Number(Buffer.from((await this.#node.store('memory').get('sealed')) ?? []).toString())
  }

  /** @param isDefault - whether the change applies only to a cell that has no settings */
  async change({ recipient, revokeOthers, ...given }: Partial<Settings> & KeyChange, isDefault = false): Promise<void> {
    const spaceBytes = Math.floor(QUOTA_SHARE * (await this.#node.content.usage()).quotaBytes)
    const usual = { isOn: true, keepMs: null, spaceBytes, hosts: [], recipient: '', floor: 0, revision: 0 }
    for (;;) {
      const before = readSettings(this.#node)
      if (isDefault && before !== undefined) return
      const had = [before?.recipient || [], readFurtherKeys(this.#node)].flat()
      const [first = '', ...further] = planKeys(had, { recipient, revokeOthers })
      const isSame = `${further}` === `${had.slice(1)}`
      if (await this.#agree({ ...usual, ...before, ...given, recipient: first }, isSame ? undefined : further)) return
    }
  }

  /** Each node has its own hour, so that the nodes of a cell seldom seal the same entries. */
  async tick(signal: AbortSignal): Promise<void> {
    const { membership, clock } = this.#node
    const periodMs = Math.min(DAY_MS, readJournalKeepMs(this.#node) / 2 || DAY_MS)
    const offsetMs = hash('sha256', membership.self.peerId, 'buffer').readUInt32BE()
    const isDue = Math.floor((clock.now() + offsetMs) / periodMs) !== Math.floor((this.sealedAt + offsetMs) / periodMs)
    if (isDue || !this.#isTidy) await this.run({ seals: isDue, tidies: true }, signal)
  }

  run({ seals, tidies }: { seals: boolean; tidies: boolean }, signal: AbortSignal): Promise<void> {
    return this.#turn.run('', signal, async () => {
      if (readSettings(this.#node) === undefined) return
      this.#isTidy = false
      try {
        // Tidying may make the room that the sealing has lacked.
        const failures = seals ? await this.#seal(signal).catch((error: unknown) => [error]) : []
        if (seals) this.#hasSealedAll = failures.length === 0
        if (tidies && codeOf(failures[0]) !== 'E_NO_QUORUM') this.#isTidy = await this.#tidy(signal)
        if (failures.length > 0) throw failures[0]
        if (seals || this.#hasSealedAll) this.problem = undefined
      } catch (error) {
        if (!signal.aborted) this.problem = messageOf(error)
        throw error
      }
    })
  }

  /** Runs work that changes the sealed blocks while no sealing does. The next round brings the hosts up to date. */
  exclusively<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.#turn.run('', signal, () => work().finally(() => (this.#isTidy = false)))
  }

  #findCutoff(keepMs: number): number {
    return keepMs === 0 ? 0 : this.#node.clock.cutoff(keepMs)
  }

  #agree(changed: Settings, further?: string[]): Promise<boolean> {
    const [cell, settings] = [this.#node.cellState!, { ...changed, revision: changed.revision + 1 }]
    return further ? execute(cell, memorySetKeys, { settings, further }) : execute(cell, memorySet, { settings })
  }

  /** Anybody who may pin can add a root, so only those count that this cell has made, and whose blocks are not lost. */
  async #listSound(signal: AbortSignal): Promise<OpenRoot[]> {
    const sound: OpenRoot[] = []
    for (const root of (await listRoots(this.#node, signal)).filter(isOpen))
      if ((await this.#node.content.local.get(CID.parse(root.pin.cid)))?.state !== 'failed') sound.push(root)
    return sound
  }

  /** The newest entries come first, because the space may not hold all. @returns why some parts could not be read */
  async #seal(signal: AbortSignal): Promise<unknown[]> {
    const [node, now] = [this.#node, this.#node.clock.now()]
    const { key, recipients } = await prepareKeys(node)
    const { isOn, floor, keepMs, spaceBytes } = readSettings(node)!
    const since = Math.max(floor, this.#findCutoff(keepMs ?? readJournalKeepMs(this.#node)))
    const sealed = new Coverage(listParts(node, await this.#listSound(signal), signal))
    // Entries of the future would never expire, and would push out all others.
    const parts = (isOn ? await node.use(journal).listParts() : []).filter(
      ({ times }) => times[1] >= since && times[1] <= now + DAY_MS,
    )
    const failures: unknown[] = []
    const waiting = new Set<string>()
    const readUnsealed = async (part: Part, mustWait: boolean) => {
      const from = await sealed.findLacking(await beginAt(part, since))
      if (from < part.to && mustWait) return void waiting.add(part.name || findWriter(part))
      return from < part.to ? part.load(from) : undefined
    }
    let left = spaceBytes
    const spent = new Map<string, number>()
    for (const some of divide(parts.sort((a, b) => b.times[1] - a.times[1])))
      await withBlocks(node, async (put) => {
        const stretches: Listed[] = []
        for (const part of some) {
          signal.throwIfAborted()
          const writer = findWriter(part)
          const had = memberOf(node.cellState!.tree, writer) === undefined ? (spent.get(writer) ?? 0) : 0
          if (left < 0) continue
          const stretch = await readUnsealed(part, had > SITE_ROUND_BYTES).catch(
            (error: unknown) => void failures.push(error),
          )
          if (!stretch?.data.entries.some(({ length }) => length > 0)) continue
          stretches.unshift(await writeStretch(stretch, recipients, put))
          sealed.add({ ...part, from: stretch.first })
          left -= stretches[0]!.bytes
          spent.set(writer, had + stretches[0]!.bytes)
        }
        if (stretches.length > 0) await pinRoot(node, { stretches, keys: [key], level: 0 }, signal)
      })
    await sealRemarks(node, { addsNew: isOn }, signal).catch((error: unknown) => failures.push(error))
    await node.store('memory').put('sealed', Buffer.from(String(now)))
    this.sealedAt = now
    this.waiting = [...waiting]
    return failures
  }

  /** @returns whether nothing is left to do */
  async #tidy(signal: AbortSignal): Promise<boolean> {
    const [node, cell, now] = [this.#node, this.#node.cellState!, this.#node.clock.now()]
    const { locator, further } = await prepareKeys(node)
    const [settings, roots] = [readSettings(node)!, await this.#listSound(signal)]
    const cutoff = this.#findCutoff(settings.keepMs ?? (cell.isLeader ? readJournalKeepMs(this.#node) : 0))
    const floor = Math.max(
      settings.floor,
      Math.min(Math.floor(now), findFloor(roots, [cutoff, now + DAY_MS], settings.spaceBytes)),
    )
    if (floor > settings.floor && !(await this.#agree({ ...settings, floor }))) return false
    const locked = (await listRoots(node, signal)).filter((root) => !isOpen(root))
    const { merges, replaced } = planRoots(roots, { floor, locator, further, now }, locked)
    let isDone = merges.length === 0
    const safe = new Set<OpenRoot>()
    for (const root of new Set([...replaced.values()].flat())) if (await this.#isSafe(root, signal)) safe.add(root)
    for (const [{ pin }, heirs] of replaced) {
      const isHeldAt = (cid: string, host: string): boolean =>
        copiesOf(cell.tree, cid).some((copy) => copy.host === host && copy.state === 'held')
      const hosts = settings.hosts.filter((host) => copiesOf(cell.tree, pin.cid).some((copy) => copy.host === host))
      if (!heirs.every((heir) => safe.has(heir) && hosts.every((host) => isHeldAt(heir.pin.cid, host)))) isDone = false
      else if (isMemoryPin(pinOf(cell.tree, pin.cid)))
        await node.operations.pins.remove(pin.cid, ownWork(signal)).catch(ignoreUnpinned)
    }
    try {
      for (const group of merges) {
        const [keys, level] = [
          group.flatMap((root) => root.keys),
          1 + Math.max(...group.map(({ block }) => block.level)),
        ]
        for (const stretches of divide(listDistinct(group, floor)))
          await pinRoot(node, { stretches, keys, level }, signal)
      }
    } finally {
      // A full quota refuses a merged root, but the hosts can still take the others.
      await this.#placeAtHosts(signal)
    }
    return isDone
  }

  async #isSafe({ pin: { cid } }: OpenRoot, signal: AbortSignal): Promise<boolean> {
    const { operations, membership } = this.#node
    const status = await operations.pins.status(cid, { local: false }, ownWork(signal)).catch(ignoreUnpinned)
    if (status === undefined || status.pinned < Math.max(1, status.replicationMin)) return false
    const holders = status.copies.flatMap((copy) => (copy.status === 'pinned' ? copy.peerId : []))
    return (
      (await checkStored(this.#node, { cell: membership.self.cell, roots: [cid], holders }, signal)).state ===
      'readable'
    )
  }

  /** A token that may pin must not get its content hosted by naming it as memory, so only this cell's roots go. */
  async #placeAtHosts(signal: AbortSignal): Promise<void> {
    const [node, { hosts }] = [this.#node, readSettings(this.#node)!]
    const snapshots = await Array.fromAsync(listPins(node, 'snapshot', signal))
    const first = snapshots.filter(isMemoryPin).sort((a, b) => Date.parse(a.created) - Date.parse(b.created))
    const sealed = [
      ...(await this.#listSound(signal)),
      ...(await Array.fromAsync(listSealedRemarks(node, signal), ({ pin }) => ({ pin }))),
    ]
    const roots = sealed.map(({ pin }) => pin)
    const failures: unknown[] = []
    for (const pin of [...roots, ...first.slice(0, MAX_HOSTED_SNAPSHOTS)]) {
      const had = copiesOf(node.cellState!.tree, pin.cid).map(({ host }) => host)
      const add = hosts.filter((host) => !had.includes(host))
      const end = had.filter((host) => !hosts.includes(host) && isMemoryPin(pin))
      if (add.length + end.length === 0 || !(roots.includes(pin) || (await isSnapshot(node, pin.cid)))) continue
      await (
        await node.load(pinHosting)
      )
        .place(pin.cid, { add, end }, ownWork(signal))
        .catch(ignoreUnpinned)
        .catch((error: unknown) => failures.push(error))
      signal.throwIfAborted()
    }
    if (failures.length === 0) return
    throw new CodedError(
      codeOf(failures[0]),
      `the memory is pinned, but not at every host: ${messageOf(failures[0])}`,
      {
        hint: `${kairos('host ls')} shows the hosts, and ${kairos('memory keep --with CELLS')} changes them`,
      },
    )
  }
}

async function isSnapshot({ content }: NodeContext, cid: string): Promise<boolean> {
  const held = await content.local.get(CID.parse(cid))
  return held?.state === 'pinned' && held.blocks === 1 && held.bytes < 4096
}

async function beginAt(part: Part, time: number): Promise<Part> {
  return part.times[0] >= time ? part : { ...part, from: await (await part.load()).indexAt(time) }
}

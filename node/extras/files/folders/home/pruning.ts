/** Shortens the history of a folder. No peer can ask for this: it runs only for the owner of a full node of the home cell. */
import { MAX_PINS_AT_ONCE, pinOf, requestOf } from '../../../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, quoted, suggest } from '../../../../../protocols/shared/advice.ts'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { hashAtHolders } from '../../../../files/pins/index.ts'
import { folderKeep, folders, type Retention } from './commands.ts'
import { changeFolder, retentionOf, rootsOf, type Proposer } from './records.ts'
import { isSafelyHeld } from './upkeep.ts'

const COPIES_MS = 60_000

async function becomesTrue(isMet: () => Promise<boolean>, withinMs: number, signal: AbortSignal): Promise<boolean> {
  const deadline = performance.now() + withinMs
  for (let round = 0; !(await isMet()); round++) {
    if (performance.now() > deadline) return false
    await sleep(backoffMs(round, 20, 1000), signal)
  }
  return true
}

/** Pins the whole head as a root of its own, which needs none of the earlier roots. */
export async function addCheckpoint({ cellState, membership, clock }: NodeContext, id: string): Promise<void> {
  await changeFolder({ cell: cellState!, self: membership.self.peerId }, id, (folder, tree) => {
    if (folder === undefined || folder.isRemoved || rootsOf(tree, id).at(-1)?.chain === null) return undefined
    const at = Math.max(folder.at, Math.floor(clock.earliest()))
    const checkpoint = { number: folder.last + 1, cid: folder.version, chain: null, at }
    return { folder: { ...folder, last: checkpoint.number, chain: null }, claim: [checkpoint] }
  })
}

export class Pruning {
  readonly #node: NodeContext
  readonly #proposer: Proposer

  constructor(node: NodeContext) {
    this.#node = node
    this.#proposer = { cell: node.cellState!, self: node.membership.self.peerId }
  }

  /** The ids of the folders of this cell. The node need not be able to read them. */
  ids(): string[] {
    return folders.keys(this.#proposer.cell.tree).toArray()
  }

  /** A value that is not given stays, except that a history which was never thinned is not thinned by lengthening it. */
  async keep(id: string, given: { [Key in keyof Retention]: number | undefined }): Promise<Retention> {
    const { cell } = this.#proposer
    await this.#requireFolder(id)
    const before = retentionOf(cell.tree, id)
    if (given.keepMs === undefined && given.thinAfterMs === undefined) return before
    const keepMs = given.keepMs ?? before.keepMs
    const thinAfterMs = given.thinAfterMs ?? (before.thinAfterMs < before.keepMs ? before.thinAfterMs : keepMs)
    const retention = { keepMs, thinAfterMs: Math.min(keepMs, thinAfterMs) }
    await cell.submit(requestOf(folderKeep, { folderId: id, retention }))
    return retention
  }

  /**
   * Releases the versions that were replaced over `keepMs` ago, as far as a checkpoint stands for them, or else all but the head.
   *
   * @returns the time of the oldest version that is left, or undefined if there was nothing to release
   */
  async prune(
    id: string,
    keepMs: number | undefined,
    signal: AbortSignal,
  ): Promise<{ since: number | undefined; freedBytes: number }> {
    const { cell } = this.#proposer
    await this.#requireFolder(id)
    const cutoff = keepMs === undefined ? Infinity : this.#node.clock.cutoff(keepMs)
    if (keepMs === undefined) await addCheckpoint(this.#node, id)
    const oldest = rootsOf(cell.tree, id).findLast(({ chain, at }) => chain === null && at <= cutoff)
    const earlier = () => rootsOf(cell.tree, id).filter(({ number }) => number < (oldest?.number ?? 0))
    const released = earlier()
    if (oldest !== undefined && released.length > 0) {
      await this.#requireReadable(oldest.cid, signal)
      const plan: Parameters<typeof changeFolder>[2] = (folder) => {
        const release = earlier().slice(0, MAX_PINS_AT_ONCE)
        return folder === undefined || folder.isRemoved || release.length === 0 ? undefined : { folder, release }
      }
      while (await changeFolder(this.#proposer, id, plan)) continue
      await this.#requireFolder(id)
    }
    return { since: released.length > 0 ? oldest?.at : undefined, freedBytes: await this.#collect(signal) }
  }

  /** An earlier version may have the only readable content of a file. */
  async #requireReadable(cid: string, signal: AbortSignal): Promise<void> {
    const isHeld = await becomesTrue(() => isSafelyHeld(this.#node, cid, signal), COPIES_MS, signal)
    const found = await hashAtHolders(this.#node, cid, signal)
    if (isHeld && found.state === 'readable') return
    const hasHolders = pinOf(this.#proposer.cell.tree, cid)?.allocations.every((peerId) => this.#isHere(peerId))
    if (found.state === 'unreadable' && (isHeld || hasHolders))
      throw new CodedError(
        'E_BLOCK_CORRUPT',
        `nothing was removed, because the version to keep cannot be read: ${found.reason}`,
        {
          hint: suggest`${quoted(elsewhere('folder status', ['--verify']), '"')} on a device that has the files stores them again; then prune without --keep`,
        },
      )
    throw new CodedError(
      'E_TIMEOUT',
      'nothing was removed, because the version to keep does not have enough complete copies yet',
      {
        hint: `start the full nodes that are away, and repeat this when ${kairos(`pin status ${cid}`, '"')} shows the copies`,
      },
    )
  }

  #isHere(peerId: string): boolean {
    return peerId === this.#proposer.self || this.#node.network.status(peerId) !== undefined
  }

  async #requireFolder(id: string): Promise<void> {
    const { cell } = this.#proposer
    await cell.read()
    if (folders.get(cell.tree, id)?.isRemoved === false) return
    throw new CodedError('E_FOLDER_UNKNOWN', `this cell no longer has the folder ${id}`, {
      hint: 'the versions of a removed folder are released after 30 days',
    })
  }

  /** The sweep first waits until this node has unpinned what the cell has released. */
  async #collect(signal: AbortSignal): Promise<number> {
    let freedBytes = 0
    const sweep = async (): Promise<boolean> => {
      try {
        for await (const row of this.#node.operations.repo.gc(signal)) freedBytes = row.freedBytes
        return true
      } catch (error) {
        if (codeOf(error) === 'E_GC_RUNNING') return false
        throw error
      }
    }
    await becomesTrue(sweep, Infinity, signal)
    return freedBytes
  }
}

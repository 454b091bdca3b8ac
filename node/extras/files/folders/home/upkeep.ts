import { CID } from 'multiformats/cid'
import { MAX_PINS_AT_ONCE, pinOf, sleeps } from '../../../../../consensus/cell-state/index.ts'
import { command, suggest } from '../../../../../protocols/shared/advice.ts'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { messageOf } from '../../../../../protocols/shared/errors.ts'
import { bad, good, type Finding } from '../../../../base/host/findings.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { ownWork } from '../../../../base/http/caller.ts'
import type { KeptHead } from '../../hosting/index.ts'
import { hosting } from '../../hosting/index.ts'
import { beginPeriod, claimsOn, hashAtHolders, staysPut } from '../../../../files/pins/index.ts'
import { readVersion } from '../format/index.ts'
import { folders, type Folder } from './commands.ts'
import { getterOf } from './commits.ts'
import {
  changeFolder,
  noteHostVersion,
  RETENTION_MS,
  retentionOf,
  rootsOf,
  subjectOf,
  tipsOf,
  type Proposer,
} from './records.ts'
import { isOvertaken } from './overtaken.ts'
import { checkpointOf, releasesOf, type Release } from './retention.ts'

const SETTLED_PAUSE_MS = 60_000
const FIRST_PAUSE_MS = 500

/** Returns the members that have a whole copy of a pin now. */
export async function holdersOf(
  node: NodeContext,
  cid: string,
  signal: AbortSignal,
  isContinued = false,
): Promise<string[]> {
  if (pinOf(node.cellState!.tree, cid) === undefined) return []
  const { copies } = await node.operations.pins.status(cid, { local: false, isContinued }, ownWork(signal))
  return copies.filter(({ status }) => status === 'pinned').map(({ peerId }) => peerId)
}

/** Tells whether a root has enough whole copies to replace the roots before it. Members that sleep do not count. */
export async function isSafelyHeld(node: NodeContext, cid: string, signal: AbortSignal): Promise<boolean> {
  const isAwake = (peerId: string): boolean => !sleeps(node.cellState!.tree, peerId)
  const needed = pinOf(node.cellState!.tree, cid)?.allocations.filter(isAwake).length ?? 1
  return (await holdersOf(node, cid, signal)).filter(isAwake).length >= Math.max(1, Math.min(2, needed))
}

interface Round {
  revision: number
  /** The time at which the folder is due again if it does not change. It is infinite while the round runs. */
  dueAt: number
  /** How many rounds before this one found the same revision. */
  repeats: number
  done?: Promise<void>
  problem?: string | undefined
}

/** The leader's work for each folder: checkpoints, retention, ended links and the copies at hosts. */
export class Upkeep {
  readonly #node: NodeContext
  readonly #proposer: Proposer
  readonly #rounds = new Map<string, Round>()
  readonly #sweepLinks: (id: string) => Promise<void>

  constructor(node: NodeContext, sweepLinks: (id: string) => Promise<void>) {
    this.#sweepLinks = sweepLinks
    this.#node = node
    this.#proposer = { cell: node.cellState!, self: node.membership.self.peerId }
  }

  /** Begins a round for each folder that is due. The rounds run side by side, so a slow host delays no other folder. */
  begin(signal: AbortSignal): void {
    const { cellState, clock } = this.#node
    const all = new Map(cellState!.isLeader ? folders.entries(cellState!.tree) : [])
    for (const [id, { dueAt }] of this.#rounds) if (!all.has(id) && dueAt !== Infinity) this.#rounds.delete(id)
    for (const [id, { revision }] of all) {
      const last = this.#rounds.get(id)
      if (last?.dueAt === Infinity || (last?.revision === revision && clock.now() < last.dueAt)) continue
      const repeats = last?.revision === revision ? last.repeats + 1 : 0
      const soonMs = backoffMs(repeats, FIRST_PAUSE_MS, SETTLED_PAUSE_MS / 4)
      const round: Round = { revision, repeats, dueAt: Infinity, problem: last?.problem }
      const end = (pauseMs: number, problem?: string): void =>
        void Object.assign(round, { dueAt: clock.now() + pauseMs, problem })
      round.done = this.#tend(id, signal).then(
        (isSettled) => end(isSettled ? SETTLED_PAUSE_MS : soonMs),
        (error: unknown) => end(soonMs, messageOf(error)),
      )
      this.#rounds.set(id, round)
    }
  }

  async idle(): Promise<void> {
    for (const { done } of this.#rounds.values()) await done
  }

  checks(): Finding[] {
    const count = folders.use(this.#node.cellState!.tree).keys
    const problems = [...this.#rounds].flatMap(([id, { problem }]) =>
      problem === undefined
        ? []
        : bad(
            'folder history',
            `the cell cannot maintain folder ${id}: ${problem}`,
            suggest`check ${command('pin status')}`,
          ),
    )
    return problems.length > 0 || count === 0 ? problems : [good('folder history', `folders in this cell: ${count}`)]
  }

  /** @returns false if a host or a member is still fetching */
  async #tend(id: string, signal: AbortSignal): Promise<boolean> {
    if (folders.get(this.#proposer.cell.tree, id)?.isRemoved === true) return this.#finishRemoval(id)
    // None of these may keep the others from running.
    const [sent, retained, swept] = await Promise.allSettled([
      this.#send(id, signal),
      this.#retain(id, signal),
      this.#sweepLinks(id),
    ])
    if (retained.status === 'rejected') throw retained.reason
    if (sent.status === 'rejected') throw sent.reason
    if (swept.status === 'rejected') throw swept.reason
    return sent.value && retained.value
  }

  async #retain(id: string, signal: AbortSignal): Promise<boolean> {
    const { isUnconfirmed, earliest } = this.#node.clock
    const [{ cell }, now] = [this.#proposer, Math.floor(earliest())]
    const due = () => releasesOf(rootsOf(cell.tree, id), retentionOf(cell.tree, id), now)
    for (const { after, roots: released } of due()) {
      if (!(await this.#isReplaced(id, { after, roots: released }, signal))) continue
      await this.#changeAll(id, (folder) => {
        // A chain may have grown meanwhile, and only its roots before `after` are known to be replaced.
        const release = due()
          .find((one) => one.after.number === after.number || (after.chain !== null && one.after.chain === after.chain))
          ?.roots.filter(({ number }) => number < after.number)
        return release?.length ? { folder, release: release.slice(0, MAX_PINS_AT_ONCE) } : undefined
      })
    }
    await this.#changeAll(id, (folder) => {
      const roots = rootsOf(cell.tree, id)
      // A checkpoint begins the retention time of all versions before it, so it waits until the time is known.
      const checkpoint = folder.isRemoved || isUnconfirmed ? undefined : checkpointOf(folder, roots, now)
      if (checkpoint !== undefined)
        return { folder: { ...folder, last: checkpoint.number, chain: null }, claim: [checkpoint] }
      // `pin rm --all-claims` on a full node can end a claim that the folder still needs.
      const claim = roots.filter(({ cid }) => {
        const pin = pinOf(cell.tree, cid)
        return pin === undefined || !claimsOn(cell.tree, pin).some(({ by }) => by === subjectOf(id))
      })
      return claim.length === 0 ? undefined : { folder, claim: claim.slice(0, 8) }
    })
    return due().length === 0
  }

  async #isReplaced(id: string, { after, roots }: Release, signal: AbortSignal): Promise<boolean> {
    const { tree } = this.#proposer.cell
    // A checkpoint that has lost a block for good must not keep the versions before it from expiring.
    const newest = after.chain === null ? rootsOf(tree, id).findLast(({ chain }) => chain === null) : undefined
    for (const cid of new Set([after.cid, newest?.cid ?? after.cid])) {
      if (!(await isSafelyHeld(this.#node, cid, signal))) continue
      if (roots.every((root) => staysPut(tree, root.cid, cid))) return true
      if ((await hashAtHolders(this.#node, cid, signal)).state === 'readable') return true
    }
    return false
  }

  /** A host takes roots in their order. It would never get past one that has lost a block to the checkpoint after it. */
  async #rootsForHosts(id: string, signal: AbortSignal): Promise<string[]> {
    const tips = tipsOf(rootsOf(this.#proposer.cell.tree, id))
    const newest = tips.findLastIndex(({ chain }) => chain === null)
    const isBroken = async (cid: string): Promise<boolean> =>
      (await this.#node.content.local.get(CID.parse(cid)))?.state !== 'pinned' &&
      (await holdersOf(this.#node, cid, signal)).length === 0
    const roots: string[] = []
    let isSkipping = false
    for (const [at, { cid, chain }] of tips.entries()) {
      isSkipping = at < newest && ((isSkipping && chain !== null) || (await isBroken(cid)))
      if (!isSkipping) roots.push(cid)
    }
    return roots
  }

  /** Repeats a change until its plan finds nothing more to do. */
  async #changeAll(
    id: string,
    plan: (folder: Folder) => ReturnType<Parameters<typeof changeFolder>[2]>,
  ): Promise<void> {
    while (await changeFolder(this.#proposer, id, (folder) => folder && plan(folder))) continue
  }

  async #send(id: string, signal: AbortSignal): Promise<boolean> {
    const { tree } = this.#proposer.cell
    const folder = folders.get(tree, id)
    if (folder === undefined) return true
    const { version, hosts } = folder
    const roots = rootsOf(tree, id)
    await this.#releaseHosts(id, hosts, signal)
    if (hosts.length === 0) return true
    const get = getterOf(this.#node, id, signal)
    const { access, sequence } = await readVersion(get, version, id)
    const wanted = {
      subject: subjectOf(id),
      roots: await this.#rootsForHosts(id, signal),
      head: { key: access.recoveryKey, version, lists: access.hashes, sequence },
    }
    const hosted = await this.#node.load(hosting)
    const states = hosts.map(async ({ host, version: had }) => {
      const mustMerge = async (kept: KeptHead): Promise<boolean> =>
        kept.version !== had && isOvertaken(this.#node, { id, version, roots }, kept, get)
      const { state } = await hosted.keep(host, { ...wanted, mustMerge }, signal)
      if (state === 'held' && had !== version) await noteHostVersion(this.#proposer, id, host, version)
      return state
    })
    return !(await Promise.all(states)).includes('fetching')
  }

  /** Ends the copies at all hosts but these. */
  async #releaseHosts(id: string, kept: Folder['hosts'], signal: AbortSignal): Promise<void> {
    const [hosted, subject] = [await this.#node.load(hosting), subjectOf(id)]
    for (const { host } of (await hosted.copies([subject], signal))[subject] ?? [])
      if (!kept.some((one) => one.host === host)) await hosted.release(host, subject)
  }

  async #finishRemoval(id: string): Promise<true> {
    await this.#sweepLinks(id)
    await this.#releaseHosts(id, [], AbortSignal.timeout(SETTLED_PAUSE_MS))
    const period = beginPeriod(this.#node.clock)
    const keepUntil = period.start + RETENTION_MS
    const roots = rootsOf(this.#proposer.cell.tree, id)
    await this.#changeAll(id, (folder) => {
      const release = rootsOf(this.#proposer.cell.tree, id).slice(0, MAX_PINS_AT_ONCE)
      return { folder: release.length === 0 ? null : folder, release, keepUntil }
    })
    for (const { cid } of roots) await period.note(cid, keepUntil)
    return true
  }
}

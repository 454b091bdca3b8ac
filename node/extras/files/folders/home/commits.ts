import { CID } from 'multiformats/cid'
import { pinOf, sleeps, type Tree } from '../../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { Pause, rest } from '../../../../../protocols/shared/pause.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { readsAllContent } from '../../../../mesh/membership/index.ts'
import { isOutOfRoom, type Lease } from '../../../../files/content/index.ts'
import { checkSuccessor, readVersion, roleOf, type Version } from '../format/index.ts'
import { folders, type Roles } from './commands.ts'
import { buildDeltas, fetchNewBlocks, type Get } from './deltas.ts'
import { changeFolder, rootsOf, rootsOfHead, tipsOf } from './records.ts'
import type { FolderAnswers, FolderRequest } from './schemas.ts'

/** A call must be answered before its stream counts as silent. */
export const ANSWER_WITHIN_MS = 20_000
const ABANDONED_MS = 120_000
const MAX_COMMITS = 64
/** This many blocks of unfinished commits are remembered, of all devices together. */
const MAX_RECEIVED = 32_768
/** A host takes 1024 roots of a folder. The rest is for checkpoints. */
const MAX_TIPS = 980
/** The blocks of a commit that has at least so many stay held for this node's own pin, up to this long. */
const HELD_FOR_PIN = { blocks: 32, looks: 120, everyMs: 500 }

type Request = Extract<FolderRequest, { op: 'commit' }>

export interface Home {
  node: NodeContext
  isShared: (peerId: string, cid: CID) => Promise<boolean>
}

interface Running {
  version: string
  outcome: Promise<boolean>
  abandon: AbortController
  timer: NodeJS.Timeout
}

export const holdersOfHead = (tree: Tree, id: string): string[] =>
  rootsOfHead(rootsOf(tree, id)).flatMap(({ cid }) => pinOf(tree, cid)?.allocations ?? [])

/** A node that sleeps would have the only copy of a change, which would stop the other devices when it goes to sleep. */
export function requireAwake({ cellState, membership }: NodeContext): void {
  if (sleeps(cellState!.tree, membership.self.peerId))
    throw new CodedError('E_PEER_UNREACHABLE', 'only an always-on full node of the home cell accepts changes')
}

/** Returns a getter for a folder's blocks that first asks this peer and the holders of the head. */
export function getterOf(node: NodeContext, id: string, signal: AbortSignal, peerId?: string, silenceMs?: number): Get {
  const holders = holdersOfHead(node.cellState!.tree, id)
  const fetch = node.content.fetch([], {
    members: [...new Set([...(peerId === undefined ? [] : [peerId]), ...holders])],
    ...(silenceMs !== undefined && { silenceMs }),
  })
  return (cid) => fetch(cid, signal)
}

/** The commits that this node is fetching. A large one outlasts the call that began it, and the caller asks again. */
export class Commits {
  readonly #home: Home
  readonly #stopped: AbortSignal
  /** Each peer has one commit at a time in each folder. */
  readonly #running = new Map<string, Running>()
  /** The blocks that limited members have sent, by peer and CID. A commit that is repeated need not send them again. */
  readonly #received = new Set<string>()

  constructor(home: Home, stopped: AbortSignal) {
    this.#home = home
    this.#stopped = stopped
  }

  async answer(request: Request, peerId: string, signal: AbortSignal): Promise<FolderAnswers['commit']> {
    requireAwake(this.#home.node)
    const key = `${request.id}/${peerId}`
    if (this.#running.get(key)?.version !== request.version) this.#end(key)
    const running = this.#running.get(key) ?? this.#begin(key, request, peerId)
    running.timer.refresh()
    const pause = new Pause()
    const ended = running.outcome.finally(() => this.#running.get(key) === running && this.#end(key))
    const isCommitted = await unlessAborted(Promise.race([ended, pause.for(ANSWER_WITHIN_MS)]), signal).finally(() =>
      pause.end(),
    )
    if (isCommitted === undefined) return 'pending'
    return isCommitted ? 'committed' : 'lost'
  }

  #begin(key: string, request: Request, peerId: string): Running {
    if (this.#running.size >= MAX_COMMITS)
      throw new CodedError('E_CELL_BUSY', `the home cell is already processing ${MAX_COMMITS} commits`)
    const abandon = new AbortController()
    const running = {
      version: request.version,
      outcome: commit(this.#home, this.#received, request, peerId, {
        abandoned: abandon.signal,
        stopped: this.#stopped,
      }),
      abandon,
      timer: setTimeout(() => this.#end(key), ABANDONED_MS).unref(),
    }
    this.#running.set(key, running)
    // The device may have pushed blocks before its commit, with the version as the last one.
    const endPush = (): void => this.#home.node.content.endPush(peerId, request.version)
    running.outcome.then(endPush, endPush)
    return running
  }

  #end(key: string): void {
    const running = this.#running.get(key)
    clearTimeout(running?.timer)
    running?.abandon.abort(new CodedError('E_ABORTED', 'the device has given up the commit'))
    this.#running.delete(key)
  }
}

async function commit(
  { node, isShared }: Home,
  received: Set<string>,
  request: Request,
  peerId: string,
  { abandoned, stopped }: Record<'abandoned' | 'stopped', AbortSignal>,
): Promise<boolean> {
  const { id, base, version } = request
  const signal = anySignal([abandoned, stopped])
  const cell = node.cellState!
  const head = (): string | null => folders.get(cell.tree, id)?.version ?? null
  if (head() !== base) return head() === version
  const lease = node.content.local.hold()
  let pinning: Promise<void> | undefined
  try {
    const fetch = getterOf(node, id, signal, peerId)
    // A limited member or another cell could otherwise read any block by linking to it.
    const mayLink = async (cid: CID): Promise<boolean> =>
      (readsAllContent(node.membership, peerId) && (await node.content.mayServe(peerId, cid))) ||
      (await isShared(peerId, cid)) ||
      hasSent(node, received, peerId, cid, signal)
    const admit = async (cid: CID): Promise<void> => {
      await lease.add(cid)
      if (!(await mayLink(cid)))
        throw new CodedError('E_FOLDER_INVALID', `the device did not send the block ${cid} of its version`)
    }
    const get: Get = (cid) => admit(cid).then(() => fetch(cid))
    const keep = (cid: CID) => admit(cid).then(async () => (await node.content.local.isStored(cid)) || fetch(cid))
    const next = await readVersion(get, version, id)
    // An owner that moves a folder here begins with its last version, whoever wrote that.
    if (next.writer !== peerId && (base !== null || roleOf(next.access, peerId) !== 'owner'))
      throw new CodedError('E_FOLDER_INVALID', `version ${version} is signed by ${next.writer}, which did not send it`)
    const previous = base === null ? undefined : await readVersion(get, base, id)
    if (previous !== undefined) checkSuccessor(previous, next)
    const isSharing = previous?.tree === next.tree && previous.access.hashes.length < next.access.hashes.length
    const isLost = async (cid: CID): Promise<boolean> =>
      !(await node.content.has(cid)) && node.content.local.isPinned(cid)
    const blocks = await fetchNewBlocks(
      CID.parse(version),
      base === null ? undefined : CID.parse(base),
      get,
      keep,
      isLost,
    )
    const tip = await swapHead(node, request, { roles: rolesOf(next), blocks, lease, isSharing })
    if (tip !== undefined && received.size > 0) for (const cid of blocks) received.delete(`${peerId}/${cid}`)
    if (tip !== undefined && blocks.length >= HELD_FOR_PIN.blocks) pinning = untilPinnedHere(node, tip, stopped)
    return tip !== undefined || head() === version
  } catch (error) {
    throw isOutOfRoom(error) ? homeIsFull(node, error) : error
  } finally {
    // Even if this node gets no copy of the delta, its gc now spares the blocks until the holders have them.
    if (pinning === undefined) lease.release()
    else void pinning.catch(() => undefined).finally(() => lease.release())
  }
}

/** A pin reads every leaf back, unless the leaf has just been stored and is still held. */
async function untilPinnedHere({ cellState, content, membership }: NodeContext, tip: string, stopped: AbortSignal) {
  for (let look = 0; look < HELD_FOR_PIN.looks && !stopped.aborted; look++) {
    const holders = pinOf(cellState!.tree, tip)?.allocations
    if (holders === undefined || (holders.length > 0 && !holders.includes(membership.self.peerId))) return
    if ((await content.local.get(CID.parse(tip)))?.state === 'pinned') return
    await rest(HELD_FOR_PIN.everyMs, stopped)
  }
}

async function hasSent(node: NodeContext, received: Set<string>, peerId: string, cid: CID, signal: AbortSignal) {
  const key = `${peerId}/${cid}`
  if (received.has(key)) return true
  if (!(await node.content.isHeldBy(peerId, cid, signal))) return false
  if (received.add(key).size > MAX_RECEIVED) received.delete(received.values().next().value!)
  return true
}

/** The device shows this error, and must not take it for one of its own store. */
function homeIsFull(node: NodeContext, cause: unknown): CodedError {
  const { name } = node.membership.self
  return new CodedError('E_QUOTA', `${name} of the home cell cannot store the changes: ${messageOf(cause)}`, {
    hint: `make room or raise content.quota_bytes on ${name}, or move the largest new files out of the folder`,
    cause,
  })
}

/** @returns the delta that was claimed, or undefined if the head is no longer the base */
async function swapHead(
  node: NodeContext,
  { id, base, version, hosts }: Request,
  { roles, blocks, lease, isSharing }: { roles: Roles; blocks: readonly CID[]; lease: Lease; isSharing: boolean },
): Promise<string | undefined> {
  let tip: string | undefined
  const proposer = { cell: node.cellState!, self: node.membership.self.peerId }
  const isSwapped = await changeFolder(proposer, id, async (before, tree) => {
    if ((before?.version ?? null) !== base || before?.isRemoved === true) return undefined
    const [roots, at] = [rootsOf(tree, id), Math.max(Math.floor(node.clock.now()), before?.at ?? 0)]
    // An owner must be able to remove the writer that has used up the roots.
    if (!isSharing && tipsOf(roots).length >= MAX_TIPS)
      throw new CodedError('E_FOLDER_LIMIT', 'the folder has changed too often in the last 30 days', {
        hint: 'ignore the files that change all the time, and wait until old versions are released',
      })
    const { chain, deltas } = await buildDeltas(before, roots, { version, at, blocks })
    for (const { cid, bytes } of deltas) await node.content.put(cid, bytes, lease)
    const last = (before?.last ?? 0) + 1
    const kept = before?.hosts ?? [...new Set(hosts)].map((host) => ({ host, version: null }))
    tip = chain.tip
    return {
      folder: { version, at, last, chain, hosts: kept, isRemoved: false },
      roles,
      claim: [{ number: last, cid: chain.tip, chain: chain.first, at }],
    }
  })
  return isSwapped ? tip : undefined
}

function rolesOf({ access }: Version): Roles {
  const roles: Roles = { owner: [], writer: [], reader: [] }
  for (const { peerId, role } of access.members) roles[role].push(peerId)
  return roles
}

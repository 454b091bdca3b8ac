import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { cidOf } from '../../../consensus/chain/index.ts'
import { execute, pinOf } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf, orUndefined } from '../../../protocols/shared/errors.ts'
import { counted } from '../../base/cli/text.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork } from '../../base/http/caller.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import type { DocumentOf } from '../../base/http/route.ts'
import type { Handler } from '../../base/http/serve.ts'
import { parseIdentities, type Identity } from '../../base/age/age-keys.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { claimsOn } from '../../files/pins/index.ts'
import { sharedContent } from '../../files/shared-content/index.ts'
import { callNode } from '../../mesh/calls/index.ts'
import { fullNodesOf, knownCells } from '../../mesh/membership/index.ts'
import {
  findWriter,
  journal,
  forgotten,
  listNamedRemarks,
  memoryForget,
  memoryKeyOf,
  type SealedRemark,
} from '../journal/index.ts'
import { blockCodec, locate, openRoot, proveLocator, type Get, type Listed, type SnapshotBlock } from './format.ts'
import { findMemory, MAX_KEYS, MAX_OFFERS } from './peer-routes.ts'
import { findFloor, listDistinct } from './plan.ts'
import { isSigned } from './read.ts'
import {
  createGet,
  isOpen,
  listRoots,
  openListed,
  pinMemory,
  pinRoot,
  readBlock,
  readJournalKeepMs,
  readSettings,
  withBlocks,
} from './roots.ts'
import type { recoverMemory } from './routes.ts'
import { listSealedRemarks, openRemarks, sealRemarks, textsIn } from './sealed-remarks.ts'

/** Any full node can offer roots that nobody has, and each costs a search. */
const MAX_MISSES = 4

/** What a hosted block is to the search. Other content has neither field. */
interface Hosted {
  locators?: string[]
  isSnapshot?: true
}

/**
 * Finds the roots of memory that this node stores for tenants. Then come the snapshots of the same tenants, which have no
 * locator, and their other roots, which show a recovery what it lacks.
 * It reads each block once, and needs no quorum.
 */
function createHostedSearch({
  cellState,
  content,
}: NodeContext): (isSought: (locator: string) => boolean) => Promise<string[]> {
  let known = new Map<string, Hosted>()
  const inspect = async (cid: CID): Promise<Hosted | undefined> => {
    const bytes = cid.code === dagCbor.code ? await content.stored(cid).catch(() => undefined) : undefined
    if (bytes === undefined) return undefined
    const block = orUndefined(() => blockCodec.decode(bytes))
    if (block?.kind === 'snapshot') return { isSnapshot: true }
    if (block?.kind === 'remarks') return { locators: block.locators }
    return block?.kind === 'root' ? { locators: [block.locator, ...(block.further ?? [])] } : {}
  }
  return async (isSought) => {
    const found: { tenant: string; root: string; hosted: Hosted }[] = []
    const { listHostedRoots } = await loadRescue()
    for (const { tenant, root } of (cellState && listHostedRoots?.(cellState.tree)) ?? []) {
      const hosted = known.get(root) ?? (await inspect(CID.parse(root)))
      if (hosted) found.push({ tenant, root, hosted })
    }
    known = new Map(found.map(({ root, hosted }) => [root, hosted]))
    const roots = found.filter(({ hosted }) => hosted.locators?.some((one) => one !== '' && isSought(one)))
    const tenants = new Set(roots.map(({ tenant }) => tenant))
    const others = found.filter(({ tenant, hosted }) => (hosted.isSnapshot || hosted.locators) && tenants.has(tenant))
    return [...new Set([...roots, ...others].map(({ root }) => root))]
  }
}

export function serveRecovery(node: NodeContext): Handler {
  const search = createHostedSearch(node)
  return servePeer(findMemory, async ({ params: { proofs } }, { peerId }) => {
    const isProven = (locator: string): boolean => proofs.some((proof) => proveLocator(locator, peerId).equals(proof))
    const roots = (await search(isProven)).slice(0, MAX_OFFERS)
    if (roots.length > 0) await (await node.load(sharedContent)).lend(peerId, roots)
    return roots
  })
}

/** @returns the nodes that offer each root, and the cells that did not answer */
async function askHosts(node: NodeContext, locators: string[], signal: AbortSignal) {
  const [offers, silent] = [new Map<string, string[]>(), new Set(knownCells(node))]
  silent.delete(node.membership.self.cell)
  const peers = knownCells(node).flatMap((cell) => fullNodesOf(node, cell).map((peer) => ({ cell, peer })))
  const proofs = locators.slice(0, MAX_KEYS).map((locator) => proveLocator(locator, node.membership.self.peerId))
  const asked = peers.map(async ({ cell, peer }) => {
    for (const root of await callNode(node, peer, findMemory, { proofs }, { signal }))
      offers.set(root, [...(offers.get(root) ?? []), `${peer}`])
    silent.delete(cell)
  })
  await Promise.allSettled(asked)
  for (const root of await createHostedSearch(node)((locator) => locators.includes(locator))) offers.set(root, [])
  return { offers, silent: [...silent] }
}

/** A new cell cannot pin until the chain has admitted it, but its node can keep the entries beside its journals. */
async function findObstacle({ cellState }: NodeContext): Promise<string | null> {
  if (cellState === undefined) return 'this is no full node'
  return cellState.read().then(() => null, messageOf)
}

/** Verifies all that a recovery key opens, at hosts and in this cell, and pins it under the keys of this cell. */
export async function recover(
  node: NodeContext,
  key: string,
  signal: AbortSignal,
): Promise<DocumentOf<typeof recoverMemory>> {
  const reason = await findObstacle(node)
  const [given, own] = [parseIdentities(key), await listRoots(node, signal)]
  const locators = given.map(({ recipient }) => locate(recipient))
  const { offers, silent } = await askHosts(node, locators, signal)
  for (const { pin, block } of own) if (block !== undefined) offers.set(pin.cid, pin.allocations)
  const had = new Set(listDistinct(own.filter(isOpen)).map(({ stretch }) => `${stretch}`))
  const [found, lost] = [new Map<string, Listed>(), new Map<string, string>()]
  const [misses, offered, locked] = [new Map<string, number>(), [] as SnapshotBlock[], [] as Listed[]]
  const [remarks, named] = [[] as SealedRemark[], new Set<string>()]
  for (const [cid, holders] of offers)
    await withBlocks(node, async (_, lease) => {
      const fetch = createGet(node, holders, signal)
      const get: Get = (link) => lease.add(link).then(() => fetch(link))
      const note = (id: string) => (error: unknown) => void lost.set(id, `${id}: ${messageOf(error)}`)
      const missed = misses.get(holders.join()) ?? 0
      if (missed >= MAX_MISSES) return note(cid)('its holders have failed too often')
      const block = await readBlock(CID.parse(cid), get).catch(note(cid))
      if (block === undefined) misses.set(holders.join(), missed + 1)
      if (block?.kind === 'snapshot' && isSigned(block)) offered.push(block)
      if (block?.kind === 'remarks') remarks.push(...(openRemarks(block, given) ?? []))
      const keys = block?.kind === 'root' && openRoot(block, given)
      if (!keys && block?.kind === 'root') locked.push(...block.stretches)
      if (!keys) return
      const stretches: Listed[] = []
      for (const listed of block.stretches) {
        signal.throwIfAborted()
        const id = `${listed.stretch}`
        const store = !found.has(id) && (await openListed(listed, keys, get).load().catch(note(id)))
        if (!store) continue
        for (const [one] of await listNamedRemarks({ ...listed, store }, [0, store.size], signal)) named.add(one)
        found.set(id, listed)
        lost.delete(id)
        if (!had.has(id)) stretches.push(listed)
      }
      if (reason !== null) await node.use(journal).adopt(stretches.map((listed) => openListed(listed, keys, get)))
      else if (stretches.length > 0) await pinRoot(node, { stretches, keys, level: block.level + 1 }, signal)
    })
  if (found.size + lost.size === 0) throw nothingFound(silent)
  const gone = await recoverTexts(node, { remarks, given, mayPin: reason === null }, signal)
  const remembered = offered.filter((one) => !gone.has(memoryKeyOf(findWriter(one), one.phase.t, one.index)))
  const all = [...found.values()]
  const { snapshots, refusals } = await pinSnapshots(node, reason === null ? remembered : [], all, signal)
  const lacking = [...describeLacking(locked, [found, had, lost]), ...describeTextless(node, named)]
  const problems = [...lacking, ...lost.values(), ...refusals].slice(0, 100)
  const { stored, dropped } = await divideByAge(node, all, reason === null, signal)
  problems.push(...dropped)
  const nodes = [...new Set(stored.map(({ name }) => name))]
  return { stretches: stored.length, snapshots, nodes, problems, silent, reason }
}

async function divideByAge(node: NodeContext, all: Listed[], isPinned: boolean, signal: AbortSignal) {
  const floor = await predictFloor(node, isPinned, signal)
  const kept = all.filter(({ times }) => times[1] >= floor)
  const problem = isPinned
    ? `this cell will give up the oldest ${all.length - kept.length} again, unless ${kairos('memory keep')} raises --for or --space`
    : 'this node has not kept what is older than its journal.keep_s'
  return { stored: isPinned ? all : kept, dropped: kept.length < all.length ? [problem] : [] }
}

/** @param named - the keys of the texts that the recovered journals name */
function describeTextless(node: NodeContext, named: Set<string>): string[] {
  const { hasRemark, isForgotten } = node.use(journal)
  const { length } = [...named].filter((key) => !hasRemark(key) && !isForgotten(key))
  const what = `no host has offered the note and the record of ${length} of the memories`
  return length === 0 ? [] : [`${what}; a host of 0.9.0 offers none, so repeat the command when it is upgraded`]
}

/** @param locked - the stretches in roots that the key does not open, which other roots may list too */
function describeLacking(locked: Listed[], known: { has(id: string): boolean }[]): string[] {
  const { size } = new Set(locked.map(({ stretch }) => `${stretch}`).filter((id) => !known.some((one) => one.has(id))))
  const what = `this key does not open ${counted(size, 'further part')} of the journals`
  return size === 0 ? [] : [`${what}; repeat the command with your other recovery keys`]
}

/** A host can offer anything, so only the snapshots count whose signers have written a recovered stretch. */
async function pinSnapshots(
  node: NodeContext,
  offered: SnapshotBlock[],
  stretches: Listed[],
  signal: AbortSignal,
): Promise<{ snapshots: number; refusals: string[] }> {
  const [writers, pinned, refusals] = [new Set(stretches.map(findWriter)), new Set<string>(), [] as string[]]
  for (const block of offered) {
    // Encoding it again drops whatever was added beside the signed fields.
    const bytes = blockCodec.encode(block)
    const cid = CID.decode(cidOf(bytes))
    const { tree } = node.cellState!
    const pin = pinOf(tree, `${cid}`)
    // If this cell is the host, its claim for the lost tenant ends with `host rm`.
    const isPinned = pin !== undefined && claimsOn(tree, pin).some(({ by }) => !by.startsWith('host:'))
    if (!isPinned && !writers.has(findWriter(block))) {
      refusals.push(
        `a snapshot was not pinned, because its signer has no recovered journal; ${kairos(`pin add ${cid}`)} keeps it`,
      )
      continue
    }
    try {
      if (!isPinned)
        await withBlocks(node, async (put) => pinMemory(node, await put(cid.code, bytes), 'snapshot', ownWork(signal)))
    } catch (error) {
      signal.throwIfAborted()
      refusals.unshift(`not all snapshots were pinned, so repeat the command: ${messageOf(error)}`)
      break
    }
    pinned.add(`${cid}`)
  }
  return { snapshots: pinned.size, refusals }
}

/** Returns the time before which stretches do not stay. The agreed floor rises only at the next tidying. */
async function predictFloor(node: NodeContext, isPinned: boolean, signal: AbortSignal): Promise<number> {
  const settings = isPinned ? readSettings(node) : undefined
  const keepMs = settings?.keepMs ?? readJournalKeepMs(node)
  const cutoff = keepMs === 0 ? 0 : node.clock.cutoff(keepMs)
  if (settings === undefined) return isPinned ? 0 : cutoff
  const roots = (await listRoots(node, signal)).filter(isOpen)
  return Math.max(settings.floor, cutoff, findFloor(roots, [cutoff, node.clock.now()], settings.spaceBytes))
}

function nothingFound(silent: readonly string[]): CodedError {
  return new CodedError('E_MEMORY_KEY', 'no cell that answered keeps memory for this key', {
    hint: `check the key, and try the first one if you have several${silent.length === 0 ? '' : `; these cells are away or run an older release: ${silent.join(', ')}`}`,
  })
}

/** A host may still have the block from before a memory was forgotten. @returns the keys of the forgotten memories */
async function recoverTexts(
  node: NodeContext,
  { remarks, given, mayPin }: { remarks: SealedRemark[]; given: Identity[]; mayPin: boolean },
  signal: AbortSignal,
): Promise<Set<string>> {
  const journals = node.use(journal)
  if (mayPin) for await (const one of listSealedRemarks(node, signal, given)) remarks.push(...one.remarks)
  const gone = new Set(remarks.flatMap(([key, text]) => (text === null ? [key] : [])))
  await journals.erase([...gone])
  await journals.keepRemarks(textsIn(remarks))
  if (!mayPin) return gone
  const cell = node.cellState!
  for (const key of gone) if (forgotten.get(cell.tree, key) === undefined) await execute(cell, memoryForget, { key })
  await sealRemarks(node, { addsNew: false, more: remarks, given }, signal)
  return gone
}

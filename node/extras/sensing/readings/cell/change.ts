// Stores the new blocks of a record, and has the cell agree on them. Commits and amendments share this.
import { CID } from 'multiformats/cid'
import { pinOf, sleeps, type Tree } from '../../../../../consensus/cell-state/index.ts'
import type { Member } from '../../../../../protocols/admission/index.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../../protocols/shared/peer-id.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { ClaimEdit, described, pinChangesOf, withAtLeast, without } from '../../../../files/pins/index.ts'
import { currentMembers } from '../../../../mesh/cell/index.ts'
import { changeRequest, type AgreedRecord } from '../commands.ts'
import { amendmentsCodec, type Amendments } from '../format/amendments.ts'
import { recordKey, type Root } from '../format/root.ts'
import { blocksOf, cidOfBlock, including, type Extension, type SegmentEntry } from '../format/tree.ts'
import type { Reader } from '../reader.ts'
import { roomOf, withExpiring, withoutExpiring } from './allowance.ts'

const MAX_ROUNDS = 16
const PUSH_MS = 10_000

export interface CellPorts {
  node: NodeContext
  reader: Reader
  /** Returns null for a site without a limit. */
  allowanceOf(site: Member): number | null
  stopped: AbortSignal
}

/** What a commit or an amendment does to a record. */
export interface Edit {
  before: AgreedRecord | undefined
  /** The root afterwards, with its bytes if it is new. */
  root: Root
  rootBytes?: Uint8Array
  /** The amendments afterwards. */
  amendments: Amendments | undefined
  /** The changes of the site's index and of the amended one. */
  indexes: Extension[]
  /** A segment that only gets a longer time is in both lists, and has no bytes. */
  added: { entry: SegmentEntry; bytes?: Uint8Array | undefined }[]
  removed: SegmentEntry[]
}

interface Change extends Pick<Edit, 'before' | 'root'> {
  record: AgreedRecord
  blocks: Map<string, Uint8Array>
  /** The blocks to claim, each segment with its expiry. */
  claimed: Map<string, number | undefined>
  released: string[]
}

export const claimantOf = (key: string): string => `readings:${key}`

export async function changeOf({ node, reader }: CellPorts, edit: Edit, signal: AbortSignal): Promise<Change> {
  const { before, root, rootBytes, amendments, indexes, added, removed } = edit
  const blocks = new Map(indexes.flatMap((index) => [...index.blocks]))
  const replaced = new Map(indexes.flatMap((index) => [...index.replaced]))
  if (amendments !== undefined) {
    // The two indexes share blocks, so one may still need what the other has replaced.
    const get = including(blocks, (cid) => reader.entries(root.cell, cid, signal))
    for (const cid of await blocksOf([...root.entries, ...amendments.entries], get))
      if (!blocks.has(cid)) replaced.delete(cid)
  }
  const indexBytes = roomOf(blocks.values().map(({ length }) => length)) - roomOf(replaced.values())
  const nowMs = node.clock.earliest()
  let expiring = before?.expiring ?? []
  for (const { expiresMs, bytes } of removed) expiring = withoutExpiring(expiring, [expiresMs, roomOf([bytes])])
  for (const [expiresMs, group] of Map.groupBy(added, ({ entry }) => entry.expiresMs))
    expiring = withExpiring(expiring, [expiresMs, roomOf(group.map(({ entry }) => entry.bytes))], nowMs)
  function put(bytes: Uint8Array): string {
    const cid = cidOfBlock('index', bytes)
    blocks.set(cid, bytes)
    return cid
  }
  const rootCid = rootBytes === undefined ? before!.root : put(rootBytes)
  const record: AgreedRecord = {
    root: rootCid,
    indexBytes: Math.max(0, (before?.indexBytes ?? 0) + indexBytes),
    expiring,
    ...(amendments && { amendments: put(amendmentsCodec.encode({ ...amendments, root: rootCid })) }),
  }
  const claimed = new Map<string, number | undefined>(blocks.keys().map((cid) => [cid, undefined]))
  for (const { entry, bytes } of added) {
    claimed.set(entry.cid, Math.max(entry.expiresMs, claimed.get(entry.cid) ?? 0))
    if (bytes !== undefined) blocks.set(entry.cid, bytes)
  }
  const released = [...replaced.keys(), ...removed.map(({ cid }) => cid), before?.root, before?.amendments].filter(
    (cid): cid is string => cid !== undefined && cid !== record.root && !claimed.has(cid),
  )
  return { before, root, record, blocks, claimed, released }
}

/** Resolves when the blocks have their copies, and the cell agrees. @throws {CodedError} E_READINGS_CHANGED, E_PIN_SHORT */
export async function apply({ node }: CellPorts, change: Change, signal: AbortSignal): Promise<void> {
  const lease = node.content.local.hold()
  try {
    await Promise.all(Array.from(change.blocks, ([cid, bytes]) => node.content.put(CID.parse(cid), bytes, lease)))
    await agree(node, change, [node.membership.self.peerId, ...(await copyToMember(node, change, signal))])
  } finally {
    lease.release()
  }
}

/**
 * The site deletes its copy next, so the blocks must survive the loss of this node. As with any pin, nothing waits for a
 * member that sleeps, and such members never hold the only copies. @returns the member that has them
 */
async function copyToMember(node: NodeContext, { before, blocks }: Change, ended: AbortSignal): Promise<string[]> {
  const { tree } = node.cellState!
  const connected = new Set(node.network.libp2p.getPeers().map(String))
  const holders = (before && pinOf(tree, before.root))?.allocations ?? []
  const rank = (peerId: string): number => 2 * Number(connected.has(peerId)) + Number(holders.includes(peerId))
  const { peerId: self } = node.membership.self
  const mayHold = (peerId: string): boolean => !sleeps(tree, peerId) || (connected.has(peerId) && !sleeps(tree, self))
  const others = currentMembers(tree).flatMap(({ peerId }) => (peerId !== self && mayHold(peerId) ? peerId : []))
  let failure: unknown
  for (const peerId of others.sort((a, b) => rank(b) - rank(a))) {
    try {
      const push = await node.content.pushTo(memberId(peerId), anySignal([ended, AbortSignal.timeout(PUSH_MS)]))
      await Promise.all(Array.from(blocks, ([cid, bytes]) => push.push(CID.parse(cid), bytes)))
      await push.finish()
      return [peerId]
    } catch (error) {
      ended.throwIfAborted()
      failure ??= error
    }
  }
  if (others.every((peerId) => sleeps(tree, peerId))) return []
  throw new CodedError('E_PIN_SHORT', `no second member of the cell took a copy: ${messageOf(failure)}`, {
    hint: 'start another full node, or make room on one',
  })
}

async function agree(node: NodeContext, change: Change, holders: readonly string[]): Promise<void> {
  const [cell, { before, root, record, blocks }] = [node.cellState!, change]
  const key = recordKey(root.signal, root.site)
  const copies = [...blocks.keys()].flatMap((cid) => root.hosts.map((host) => `${cid}/${host}`))
  for (let round = 1; ; round++) {
    const pins = pinChangesOf(editOf(cell.tree, change, holders), node.membership.self.peerId)
    try {
      return void (await cell.submit(changeRequest(before, { key, record, pins, copies })))
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_CHANGED' || round === MAX_ROUNDS) throw error
    }
    await cell.read()
  }
}

function editOf(tree: Tree, { root, claimed, released }: Change, allocations: readonly string[]): ClaimEdit {
  const [edit, by] = [new ClaimEdit(tree), claimantOf(recordKey(root.signal, root.site))]
  for (const cid of released) {
    const pin = edit.get(cid)
    if (pin !== undefined)
      edit.put(
        cid,
        without(pin, (claim) => claim.by === by),
      )
  }
  for (const [cid, expires] of claimed) {
    const name = `readings/${root.signal}/${root.siteName}${expires === undefined ? '/index' : '.parquet'}`
    const pin = edit.get(cid) ?? described(undefined, { name, allocations }, by)
    edit.put(cid, withAtLeast(pin, by, { mode: 'recursive', ...(expires !== undefined && { expires }) }))
  }
  return edit
}

import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { CID } from 'multiformats/cid'
import { pinOf, requestOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { Member } from '../../../../protocols/admission/index.ts'
import type { RequestOf } from '../../../../protocols/readings/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ClaimEdit, described, pinChangesOf, withAtLeast, without } from '../../../files/pins/index.ts'
import { currentMembers } from '../../../mesh/cell/index.ts'
import { readingsSet, records, type AgreedRecord } from '../commands.ts'
import { expiryOf, recordKey, type Root } from '../format/root.ts'
import { cidOfBlock, entryOfSegment, extended, keyOf, type SegmentEntry } from '../format/tree.ts'
import type { Reader } from '../reader.ts'
import { readSegment } from '../segments.ts'
import { checkedRoot } from '../signed-root.ts'
import { bytesOf, keysOfSite, roomOf, usedBy, withExpiring } from './allowance.ts'

/** A site takes the time from its cell just before it signs. */
const MAX_SKEW_MS = 120_000
const MAX_SIGNALS_OF_SITE = 256
const MAX_ROUNDS = 16
const PUSH_MS = 10_000

export interface CellPorts {
  node: NodeContext
  reader: Reader
  /** Returns null for a site without a limit. */
  allowanceOf(site: Member): number | null
}

interface Change {
  root: Root
  record: AgreedRecord
  /** The new blocks. Only segments expire. */
  blocks: { cid: string; bytes: Uint8Array; expires?: number }[]
  replaced: string[]
}

export const claimantOf = (key: string): string => `readings:${key}`

/** Checks that a site's new root only adds to its record. Resolves when two members have the blocks, and the cell agrees. */
export async function commit(ports: CellPorts, request: RequestOf<'commit'>, site: Member, signal: AbortSignal) {
  const { node } = ports
  const cell = node.cellState!
  const root = checkedRoot(request.root, node.membership.meshId, node.membership.self.cell)
  checkAuthor(node, root, site)
  await cell.requireKnown(readingsSet.type)
  await cell.read()
  const before = records.get(cell.tree, recordKey(root.signal, root.site))
  if (before?.root === cidOfBlock('index', request.root)) return
  if ((before?.root ?? null) !== root.previous)
    throw new CodedError('E_READINGS_CHANGED', `the root does not follow the newest root of ${root.signal}`)
  const change = await changeOf(ports, request, { root, before }, signal)
  checkRoom(ports, site, before, change.record)
  const lease = node.content.local.hold()
  try {
    await Promise.all(change.blocks.map(({ cid, bytes }) => node.content.put(CID.parse(cid), bytes, lease)))
    await agree(node, change, [node.membership.self.peerId, ...(await copyToMember(node, change, signal))])
  } finally {
    lease.release()
  }
}

function checkAuthor({ clock, membership }: NodeContext, root: Root, site: Member): void {
  // A site of an earlier release never learns that it was renamed.
  if (root.site !== site.peerId || ![site.name, membership.certifiedNameOf(site.peerId)].includes(root.siteName))
    throw new CodedError('E_FORBIDDEN', 'a site can hand in only its own readings, under its own name')
  requireRight(site.allow, ['signal.keep'], root.signal)
  if (root.hosts.length > 0) requireRight(site.allow, ['pin.host'])
  if (root.hosts.includes(root.cell)) throw invalid('its own cell cannot be its host')
  if (Math.abs(root.atMs - clock.latest()) > MAX_SKEW_MS) throw invalid('its time is not that of the cell')
}

async function changeOf(
  { node, reader }: CellPorts,
  { root: rootBytes, segments }: RequestOf<'commit'>,
  { root, before }: { root: Root; before: AgreedRecord | undefined },
  signal: AbortSignal,
): Promise<Change> {
  const expires = expiryOf(root)
  const added: SegmentEntry[] = []
  for (const { bytes, ...marks } of segments) {
    await setImmediate()
    const entry = entryOfSegment(bytes, readSegment(bytes), { ...marks, expiresMs: expires })
    if (keyOf(entry.firstUs, 'month') !== keyOf(entry.lastUs, 'month')) throw invalid('a segment spans two months')
    added.push(entry)
  }
  const years = before === undefined ? [] : (await reader.root(root.cell, before.root, signal)).entries
  const { entries, blocks, replaced } = await extended(years, added, (cid) => reader.entries(root.cell, cid, signal))
  if (!isDeepStrictEqual(entries, root.entries)) throw invalid('it does not just add its segments to the root before')
  const [cid, sizes] = [cidOfBlock('index', rootBytes), blocks.values().map(({ length }) => length)]
  const indexBytes = (before?.indexBytes ?? 0) + roomOf(sizes) - roomOf(replaced.values())
  const segmentBytes = roomOf(added.map(({ bytes }) => bytes))
  const expiring = withExpiring(before?.expiring ?? [], [expires, segmentBytes], node.clock.earliest())
  return {
    root,
    record: { root: cid, indexBytes, expiring },
    blocks: [
      ...segments.map(({ bytes }, at) => ({ cid: added[at]!.cid, bytes, expires })),
      ...[...blocks.set(cid, rootBytes)].map(([one, bytes]) => ({ cid: one, bytes })),
    ],
    replaced: [...replaced.keys(), ...(before === undefined ? [] : [before.root])],
  }
}

function checkRoom(
  { node, allowanceOf }: CellPorts,
  site: Member,
  before: AgreedRecord | undefined,
  after: AgreedRecord,
) {
  const [{ tree }, nowMs, allowed] = [node.cellState!, node.clock.earliest(), allowanceOf(site)]
  if (before === undefined && keysOfSite(tree, site.peerId).length >= MAX_SIGNALS_OF_SITE)
    throw new CodedError('E_READINGS_FULL', `the cell keeps ${MAX_SIGNALS_OF_SITE} signals of ${site.name} already`, {
      hint: 'remove the readings of one with `kairos signal forget` on a full node',
    })
  const growth = bytesOf(after, nowMs) - (before === undefined ? 0 : bytesOf(before, nowMs))
  if (allowed !== null && growth > 0 && usedBy(tree, site.peerId, nowMs) + growth > allowed)
    throw new CodedError(
      'E_READINGS_FULL',
      `the readings of ${site.name} have used its allowance of ${allowed} bytes`,
      {
        hint: 'raise readings.allowance_bytes on the full nodes, or wait until older readings expire',
      },
    )
}

/** The site deletes its copy next, so the blocks must survive the loss of this node. @returns the member that has them */
async function copyToMember(node: NodeContext, { root, blocks }: Change, ended: AbortSignal): Promise<string[]> {
  const { tree } = node.cellState!
  const connected = new Set(node.network.libp2p.getPeers().map(String))
  const holders = (root.previous === null ? undefined : pinOf(tree, root.previous))?.allocations ?? []
  const rank = (peerId: string): number => 2 * Number(connected.has(peerId)) + Number(holders.includes(peerId))
  const others = currentMembers(tree).flatMap(({ peerId }) => (peerId === node.membership.self.peerId ? [] : peerId))
  let failure: unknown
  for (const peerId of others.sort((a, b) => rank(b) - rank(a))) {
    try {
      const push = await node.content.pushTo(memberId(peerId), AbortSignal.any([ended, AbortSignal.timeout(PUSH_MS)]))
      await Promise.all(blocks.map(({ cid, bytes }) => push.push(CID.parse(cid), bytes)))
      await push.finish()
      return [peerId]
    } catch (error) {
      ended.throwIfAborted()
      failure ??= error
    }
  }
  if (others.length === 0) return []
  throw new CodedError('E_PIN_SHORT', `no second member of the cell took a copy: ${messageOf(failure)}`, {
    hint: 'start another full node, or make room on one',
  })
}

async function agree(node: NodeContext, change: Change, holders: readonly string[]): Promise<void> {
  const [cell, { root, record, blocks }] = [node.cellState!, change]
  const key = recordKey(root.signal, root.site)
  const copies = blocks.flatMap(({ cid }) => root.hosts.map((host) => `${cid}/${host}`))
  for (let round = 1; ; round++) {
    const pins = pinChangesOf(editOf(cell.tree, change, holders), node.membership.self.peerId)
    try {
      return void (await cell.submit(requestOf(readingsSet, { key, was: root.previous, record, pins, copies })))
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_CHANGED' || round === MAX_ROUNDS) throw error
    }
    await cell.read()
  }
}

function editOf(tree: Tree, { root, blocks, replaced }: Change, allocations: readonly string[]): ClaimEdit {
  const [edit, by] = [new ClaimEdit(tree), claimantOf(recordKey(root.signal, root.site))]
  for (const cid of replaced) {
    const pin = edit.get(cid)
    if (pin !== undefined)
      edit.put(
        cid,
        without(pin, (claim) => claim.by === by),
      )
  }
  for (const { cid, expires } of blocks) {
    const name = `readings/${root.signal}/${root.siteName}${expires === undefined ? '/index' : '.parquet'}`
    const pin = edit.get(cid) ?? described(undefined, { name, allocations }, by)
    edit.put(cid, withAtLeast(pin, by, { mode: 'recursive', ...(expires !== undefined && { expires }) }))
  }
  return edit
}

function invalid(why: string): CodedError {
  return new CodedError('E_READINGS_INVALID', `the cell refuses the root: ${why}`)
}

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { CID } from 'multiformats/cid'
import { parseCheckpoint, wordOf } from '../../../consensus/tlog/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { isCid, parseCid } from '../../../protocols/shared/content-path.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { verify } from '../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { parseIdentities, type Identity } from '../../base/age/age-keys.ts'
import { namesOf } from '../../mesh/cell/index.ts'
import {
  findWriter,
  journal,
  keyOfOrigin,
  memoryKeyOf,
  parseOrigin,
  refuseStretch,
  valuesOf,
  withClocks,
} from '../journal/index.ts'
import { openRoot, openStretch, phasesCodec, SNAPSHOT_DOMAIN, type Get, type SnapshotBlock } from './format.ts'
import { createGet, isOpen, listCellKeys, listRoots, readBlock } from './roots.ts'
import type { MemoryContent, readMemory } from './routes.ts'

type Row = MemoryContent['stretches'][number]

const iso = (time: number): string => new Date(time).toISOString()

/** Shows only phases, so that the answer tells nobody who changed what. */
export async function readContent(
  node: NodeContext,
  { cid, at, key }: ParamsOf<typeof readMemory>,
  signal: AbortSignal,
): Promise<MemoryContent> {
  if (!isCid(cid)) throw new CodedError('E_CID_INVALID', `"${cid}" is not a CID`, { hint: 'copy all of it' })
  const [link, get] = [parseCid(cid), createGet(node, [], signal)]
  const block = await readBlock(link, get).catch((error: unknown) => explainAbsence(node, link, error, signal))
  if (block.kind === 'snapshot') {
    const [snapshot, signers] = [readSnapshot(block, cid), await nameSigners(node, [block], signal)]
    const writer = findWriter(block)
    const isForgotten = node.use(journal).isForgotten(memoryKeyOf(writer, block.phase.t, block.index))
    const content = { cid, signers, ...snapshot, name: signers[writer] ?? writer, ...(isForgotten && { isForgotten }) }
    // The height in a snapshot of another mesh names none of this node's epochs.
    return parseOrigin(block.origin)?.meshId === node.membership.meshId ? withClocks(node, content) : content
  }
  if (block.kind === 'remarks')
    throw new CodedError('E_MEMORY_FORMAT', `${cid} holds the sealed notes and records of memories`, {
      hint: `${kairos('memory ls --all')} lists the memories`,
    })
  const keys = [...(key === undefined ? [] : parseIdentities(key)), ...(await listCellKeys(node))]
  const listed = block.kind === 'root' ? block.stretches : [{ ...block, stretch: link }]
  const wanted = new Set(listed.map(({ stretch }) => `${stretch}`))
  // A root of a lost cell does not open, but a recovery has listed its stretches in roots that do.
  const listers =
    block.kind === 'root' && openRoot(block, keys)
      ? [block]
      : (await listRoots(node, signal)).flatMap((root) => root.block ?? [])
  for (const root of listers)
    if (root.stretches.some(({ stretch }) => wanted.has(`${stretch}`))) keys.push(...(openRoot(root, keys) ?? []))
  const stretches: Row[] = []
  for (const { stretch, times } of listed)
    if (at === undefined || (times[0] <= at && at <= times[1]))
      stretches.push(await readStretch(stretch, keys, get, at))
  if (stretches.length === 0)
    throw new CodedError('E_JOURNAL_EMPTY', `${cid} has no entries around ${iso(at!)}`, {
      hint: 'leave out --at to see its times',
    })
  const verified =
    (['nothing', 'checkpoint'] as const).find((level) => stretches.some((one) => one.verified === level)) ?? 'all'
  const [{ origin, name, state }] = stretches as [Row]
  return {
    cid,
    signers: await nameSigners(node, stretches, signal),
    kind: block.kind,
    verified,
    ...(block.kind === 'stretch' && { origin, name, ...state }),
    stretches,
  }
}

/** The block of a forgotten memory is soon collected, and then only the journals know its CID. */
async function explainAbsence(node: NodeContext, cid: CID, error: unknown, signal: AbortSignal): Promise<never> {
  if (codeOf(error) !== 'E_CONTENT_NOT_FOUND') throw error
  const journals = node.use(journal)
  const found = await journals.findSnapshot({ cid: `${cid.toV1()}` }, signal).catch(() => undefined)
  if (found === undefined || !journals.isForgotten(memoryKeyOf(found.writer, found.time, found.index))) throw error
  throw new CodedError('E_CONTENT_NOT_FOUND', `${cid} was a memory of ${iso(found.time)}, which is forgotten`, {
    hint: `${kairos(`memory ${iso(found.time)}`)} still shows the values of that time`,
  })
}

/** Anybody can sign a block with a new key and any name, so the names that count come from the mesh or this cell's roots. */
async function nameSigners(
  node: NodeContext,
  signed: { origin: string }[],
  signal: AbortSignal,
): Promise<MemoryContent['signers']> {
  const { self } = node.membership
  const find = (peerId: string): string => (peerId === self.peerId ? self.name : namesOf(node)(peerId))
  const signers = Object.fromEntries(
    signed.map(findWriter).map((peerId) => [peerId, find(peerId) === peerId ? null : find(peerId)]),
  )
  if (!Object.values(signers).includes(null)) return signers
  for (const { block } of (await listRoots(node, signal)).filter(isOpen))
    for (const listed of block.stretches)
      if (signers[findWriter(listed)] === null) signers[findWriter(listed)] = listed.name || null
  return signers
}

export function isSigned({ signature, ...body }: SnapshotBlock): boolean {
  const key = keyOfOrigin(body.origin, 'plain')
  return key !== undefined && verify(key.publicKey, SNAPSHOT_DOMAIN, encode(body), signature)
}

function readSnapshot(block: SnapshotBlock, cid: string): Omit<MemoryContent, 'cid' | 'signers'> {
  const { kind, origin, index, phase, note, nodes } = block
  if (!isSigned(block))
    throw new CodedError('E_JOURNAL_TAMPERED', `the snapshot ${cid} does not match the signature of its node`, {
      hint: 'do not rely on it',
    })
  return {
    kind,
    verified: 'all',
    origin,
    index,
    time: iso(phase.t),
    ...valuesOf(phase),
    ...(note !== '' && { note }),
    ...(nodes && { nodes }),
    stretches: [],
  }
}

async function readStretch(cid: CID, keys: Identity[], get: Get, at = Infinity): Promise<Row> {
  await nextTurn()
  const block = await readBlock(cid, get)
  if (block.kind !== 'stretch') throw refuseStretch('is not the one that was listed')
  const { origin, name, checkpoint } = block
  const [head, key] = [parseCheckpoint(checkpoint), keyOfOrigin(origin, 'plain')]
  if (checkpoint !== '' && !(key && head?.origin === origin && wordOf(head.note, key)))
    throw refuseStretch('does not match the signature of its node')
  const [opened, phases] = [await openStretch(block, keys, get), phasesCodec.decode(await get(block.phases))]
  const [[from, to], phase] = [opened?.label.times ?? block.times, phases.findLast(({ t }) => t <= at)]
  const verified = checkpoint === '' ? 'nothing' : opened === undefined ? 'checkpoint' : 'all'
  const state = phase === undefined ? null : { time: iso(phase.t), ...valuesOf(phase) }
  return { cid: `${cid}`, origin, name, from: iso(from), to: iso(to), phases: phases.length, verified, state }
}

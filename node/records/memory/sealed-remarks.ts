// The texts of memories are sealed in blocks of their own, because forgetting one replaces its block, and a stretch stays.
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import type { z } from 'zod'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { orUndefined } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork } from '../../base/http/caller.ts'
import { decrypt, encrypt } from '../../base/age/age.ts'
import type { Identity } from '../../base/age/age-keys.ts'
import { copiesOf, waitForCopy, type PinDocument } from '../../files/pins/index.ts'
import {
  type KeptRemark,
  forgotten,
  journal,
  sealedRemarks,
  memoryForget,
  timeIn,
  type SealedRemark,
} from '../journal/index.ts'
import { blockCodec, type RemarksBlock } from './format.ts'
import {
  createGet,
  formatMonth,
  ignoreUnpinned,
  listCellKeys,
  listPins,
  memoryPinOptions,
  prepareKeys,
  readBlock,
  readSettings,
  REMARKS_PART,
  withBlocks,
} from './roots.ts'

const FULL_BYTES = 900_000

const remarksCodec = defineCodec('remarks', 1_000_000, sealedRemarks as z.ZodType<SealedRemark[]>)

/** The recipients are not published, so a block that opens was made by the cell. */
export function openRemarks(block: RemarksBlock, keys: Identity[]): SealedRemark[] | undefined {
  return orUndefined(() => remarksCodec.decode(decrypt(block.texts, keys)))
}

interface Sealed {
  pin: PinDocument
  block: RemarksBlock
  remarks: SealedRemark[]
  /** Only a recovery key opens it. */
  isLocked: boolean
}

/** Lists the pins of blocks of texts, the newest first. */
async function listRemarkPins(node: NodeContext, signal: AbortSignal): Promise<PinDocument[]> {
  const pins: PinDocument[] = []
  for await (const pin of listPins(node, '', signal)) {
    // The names of snapshots sort after those of months.
    if (pin.name.endsWith('snapshot')) break
    if (pin.metadata['part'] === REMARKS_PART.part) pins.push(pin)
  }
  return pins.sort((a, b) => Date.parse(b.created) - Date.parse(a.created))
}

/** Yields the pinned blocks of texts that the given keys or those of the cell open. One that cannot be read now is left out. */
export async function* listSealedRemarks(
  node: NodeContext,
  signal: AbortSignal,
  given: Identity[] = [],
): AsyncGenerator<Sealed> {
  const keys = await listCellKeys(node)
  for (const pin of await listRemarkPins(node, signal)) {
    const block = await readBlock(CID.parse(pin.cid), createGet(node, pin.allocations, signal)).catch(() =>
      signal.throwIfAborted(),
    )
    if (block?.kind !== 'remarks') continue
    const own = openRemarks(block, keys)
    const remarks = own ?? (given.length > 0 ? openRemarks(block, given) : undefined)
    if (remarks) yield { pin, block, remarks, isLocked: own === undefined }
  }
}

/**
 * Replaces the blocks that have a forgotten or expired text, or that some recovery key does not open. With `addsNew`, it
 * also seals the texts that no block has, together with those of the blocks that are less than half full.
 *
 * @param more - texts that a recovery has found
 * @param given - the keys of that recovery
 */
export async function sealRemarks(
  node: NodeContext,
  { addsNew, more = [], given }: { addsNew: boolean; more?: readonly SealedRemark[]; given?: Identity[] },
  signal: AbortSignal,
): Promise<void> {
  const cell = node.cellState!
  // A member of 0.9.0 would take such a block for a damaged root.
  if (await cell.requireKnown(memoryForget.type).catch(() => true)) return
  const floor = readSettings(node)?.floor ?? 0
  const isForgotten = ([key, text]: SealedRemark): boolean => text !== null && forgotten.get(cell.tree, key) === true
  const isKept = (remark: SealedRemark): boolean =>
    remark[1] === null || (timeIn(remark[0]) >= floor && !isForgotten(remark))
  const [sealed, fresh] = [new Set<string>(), new Map<string, SealedRemark[1]>()]
  const [sound, small, replaced] = [[] as string[], [] as Sealed[], [] as Sealed[]]
  let keys: Awaited<ReturnType<typeof prepareKeys>> | undefined
  for await (const one of listSealedRemarks(node, signal, given)) {
    const { locator, further } = (keys ??= await prepareKeys(node))
    const isCurrent = !one.isLocked && `${one.block.locators}` === `${[locator, ...further].filter(Boolean)}`
    if (!isCurrent || !one.remarks.every((remark) => isKept(remark) && !sealed.has(remark[0]))) {
      replaced.push(one)
      continue
    }
    sound.push(one.pin.cid)
    if (one.block.texts.length < FULL_BYTES / 2) small.push(one)
    for (const [key] of one.remarks) sealed.add(key)
  }
  const add = (remark: SealedRemark): unknown => isKept(remark) && !sealed.has(remark[0]) && fresh.set(...remark)
  for (const remark of [...replaced.flatMap(({ remarks }) => remarks), ...more]) add(remark)
  // The hosts may give up a block whose texts they have in newer ones.
  const isHeldAt = (cid: string, host: string): boolean =>
    copiesOf(cell.tree, cid).some((copy) => copy.host === host && copy.state === 'held')
  const repeated = new Set(replaced.filter(({ remarks }) => remarks.every(([key]) => !fresh.has(key))))
  const mayGo = (one: Sealed): boolean =>
    one.isLocked ||
    one.remarks.some(isForgotten) ||
    copiesOf(cell.tree, one.pin.cid).every(({ host }) => repeated.has(one) && sound.every((cid) => isHeldAt(cid, host)))
  if (addsNew) for await (const remark of node.use(journal).listRemarks()) add(remark)
  if (addsNew || replaced.length > 0) for (const key of forgotten.keys(cell.tree)) add([key, null])
  for (const one of addsNew && fresh.size > 0 ? small : []) {
    replaced.push(one)
    for (const remark of one.remarks) fresh.set(...remark)
  }
  let isHeld = true
  for (const remarks of divided([...fresh].sort(([a], [b]) => timeIn(a) - timeIn(b)))) {
    const cid = await pinBlock(node, remarks, (keys ??= await prepareKeys(node)), signal)
    isHeld &&= replaced.length === 0 || (await waitForCopy(node.operations.pins, cid, signal)) === undefined
  }
  // The next sealing finds the texts of the other blocks twice, and drops the older block then.
  for (const { pin } of isHeld ? replaced.filter(mayGo) : [])
    await node.operations.pins.remove(pin.cid, ownWork(signal)).catch(ignoreUnpinned)
}

async function pinBlock(
  node: NodeContext,
  remarks: SealedRemark[],
  { recipients, locator, further }: Awaited<ReturnType<typeof prepareKeys>>,
  signal: AbortSignal,
): Promise<string> {
  const texts = encrypt(remarksCodec.encode(remarks), recipients)
  const bytes = blockCodec.encode({ v: 1, kind: 'remarks', locators: [locator, ...further].filter(Boolean), texts })
  const { name, metadata } = memoryPinOptions(formatMonth(timeIn(remarks.at(-1)![0])))
  const options = { name, metadata: { ...metadata, ...REMARKS_PART } }
  const pin = await withBlocks(node, async (put) =>
    node.operations.pins.add(`${await put(dagCbor.code, bytes)}`, options, ownWork(signal)),
  )
  return pin.cid
}

export const textsIn = (remarks: readonly SealedRemark[]): KeptRemark[] =>
  remarks.flatMap(([key, text]) => (text === null ? [] : [[key, text] as const]))

function* divided(remarks: readonly SealedRemark[]): Generator<SealedRemark[]> {
  let [some, bytes] = [[] as SealedRemark[], 0]
  for (const remark of remarks) {
    some.push(remark)
    if ((bytes += encode(remark).length) < FULL_BYTES) continue
    yield some
    ;[some, bytes] = [[], 0]
  }
  if (some.length > 0) yield some
}

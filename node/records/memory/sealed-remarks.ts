// The texts of memories are sealed in blocks of their own, because forgetting one replaces its block, and a stretch stays.
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import type { z } from 'zod'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { orUndefined } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { decrypt, encrypt, type Identity } from '../../files/folders/index.ts'
import { waitForCopy, type PinDocument } from '../../files/pins/index.ts'
import { forgotten, journal, keptRemarks, memoryForget, timeIn, type KeptRemark } from '../journal/index.ts'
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

const remarksCodec = defineCodec('remarks', 1_000_000, keptRemarks as z.ZodType<KeptRemark[]>)

/** The recipients are not published, so a block that opens was made by the cell. */
export function openRemarks(block: RemarksBlock, keys: Identity[]): KeptRemark[] | undefined {
  return orUndefined(() => remarksCodec.decode(decrypt(block.texts, keys)))
}

interface Sealed {
  pin: PinDocument
  block: RemarksBlock
  remarks: KeptRemark[]
}

/** Yields the pinned blocks of texts that this cell has made. One that cannot be read now is left out. */
export async function* listSealedRemarks(node: NodeContext, signal: AbortSignal): AsyncGenerator<Sealed> {
  const keys = await listCellKeys(node)
  for await (const pin of listPins(node, '', signal)) {
    // The names of snapshots sort after those of months.
    if (pin.name.endsWith('snapshot')) return
    if (pin.metadata['part'] !== REMARKS_PART.part) continue
    const block = await readBlock(CID.parse(pin.cid), createGet(node, pin.allocations, signal)).catch(() =>
      signal.throwIfAborted(),
    )
    const remarks = block?.kind === 'remarks' && openRemarks(block, keys)
    if (remarks) yield { pin, block, remarks }
  }
}

/**
 * Replaces the blocks that have a forgotten or expired text, or that some recovery key does not open. With `addsNew`, it
 * also seals the texts that no block has, together with those of the blocks that are less than half full.
 *
 * @param more - texts that a recovery has found
 */
export async function sealRemarks(
  node: NodeContext,
  { addsNew, more = [] }: { addsNew: boolean; more?: readonly KeptRemark[] },
  signal: AbortSignal,
): Promise<void> {
  const cell = node.cellState!
  // A member of 0.9.0 would take such a block for a damaged root.
  if (
    !(await cell.requireKnown(memoryForget.type).then(
      () => true,
      () => false,
    ))
  )
    return
  const floor = readSettings(node)?.floor ?? 0
  const isKept = ([key]: KeptRemark): boolean => timeIn(key) >= floor && forgotten.get(cell.tree, key) === undefined
  const [sealed, fresh, replaced] = [new Set<string>(), new Map<string, KeptRemark[1]>(), [] as Sealed[]]
  const small: Sealed[] = []
  let keys: Awaited<ReturnType<typeof prepareKeys>> | undefined
  for await (const one of listSealedRemarks(node, signal)) {
    const { locator, further } = (keys ??= await prepareKeys(node))
    const isCurrent = `${one.block.locators}` === `${[locator, ...further].filter(Boolean)}`
    const isSound = isCurrent && one.remarks.every((remark) => isKept(remark) && !sealed.has(remark[0]))
    if (!isSound) replaced.push(one)
    else if (one.block.texts.length < FULL_BYTES / 2) small.push(one)
    if (isSound) for (const [key] of one.remarks) sealed.add(key)
  }
  const add = (remark: KeptRemark): unknown => isKept(remark) && !sealed.has(remark[0]) && fresh.set(...remark)
  for (const remark of [...replaced.flatMap(({ remarks }) => remarks), ...more]) add(remark)
  if (addsNew) for await (const remark of node.use(journal).listRemarks()) add(remark)
  for (const one of addsNew && fresh.size > 0 ? small : []) {
    replaced.push(one)
    for (const remark of one.remarks) fresh.set(...remark)
  }
  let isHeld = true
  for (const remarks of divided([...fresh].sort(([a], [b]) => timeIn(a) - timeIn(b)))) {
    const { recipients, locator, further } = (keys ??= await prepareKeys(node))
    const texts = encrypt(remarksCodec.encode(remarks), recipients)
    const bytes = blockCodec.encode({ v: 1, kind: 'remarks', locators: [locator, ...further].filter(Boolean), texts })
    const { name, metadata } = memoryPinOptions(formatMonth(timeIn(remarks.at(-1)![0])))
    const { cid } = await withBlocks(node, async (put) =>
      node.operations.pins.add(
        `${await put(dagCbor.code, bytes)}`,
        { name, metadata: { ...metadata, ...REMARKS_PART } },
        signal,
      ),
    )
    isHeld &&= replaced.length === 0 || (await waitForCopy(node.operations.pins, cid, signal)) === undefined
  }
  // Otherwise the next sealing finds the texts twice, and drops the older block then.
  for (const { pin } of isHeld ? replaced : []) await node.operations.pins.remove(pin.cid, signal).catch(ignoreUnpinned)
}

function* divided(remarks: readonly KeptRemark[]): Generator<KeptRemark[]> {
  let [some, bytes] = [[] as KeptRemark[], 0]
  for (const remark of remarks) {
    some.push(remark)
    if ((bytes += encode(remark).length) < FULL_BYTES) continue
    yield some
    ;[some, bytes] = [[], 0]
  }
  if (some.length > 0) yield some
}

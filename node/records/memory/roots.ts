import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { MEMORY_PIN_NAME } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, orUndefined } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork, type Asker } from '../../base/http/caller.ts'
import type { Lease } from '../../files/content/index.ts'
import { identityOf, type Identity } from '../../base/age/age-keys.ts'
import type { PinDocument } from '../../files/pins/index.ts'
import { derive, holdsSecrets, isAway, secretsOf } from '../../mesh/cell/index.ts'
import { createPart, refuseStretch, type Part } from '../journal/index.ts'
import { agreedFurtherKeys, agreedMemory, type Settings } from './commands.ts'
import { blockCodec, encodeRoot, locate, openRoot, openStretch } from './format.ts'
import type { Get, Listed, Put, RootBlock } from './format.ts'

const ROOT_MS = 5000
/** Tells the pins of sealed texts from the roots of their month, without a read of their blocks. */
export const REMARKS_PART = { part: 'remarks' }

/** A pinned root. Its block is absent if no holder gave it, and its keys are absent unless this cell has made it. */
export interface PinnedRoot {
  pin: PinDocument
  block: RootBlock | undefined
  keys: Identity[] | undefined
}
export type OpenRoot = PinnedRoot & { block: RootBlock; keys: Identity[] }

export const isOpen = (root: PinnedRoot): root is OpenRoot => root.keys !== undefined
export const formatMonth = (time: number): string => new Date(time).toISOString().slice(0, -17).replace('+', '')
export const readSettings = ({ cellState }: NodeContext): Settings | undefined =>
  cellState && agreedMemory.get(cellState.tree, 'settings')
export const readFurtherKeys = ({ cellState }: NodeContext): string[] =>
  (cellState && agreedFurtherKeys.get(cellState.tree, 'keys')) ?? []
export const readJournalKeepMs = ({ config }: NodeContext): number =>
  1000 * (Reflect.get(config, 'journal') as { keep_s: number }).keep_s

const deriveKey = (secret: Uint8Array): Identity => identityOf(derive(secret, new Uint8Array(), 'kairos: memory'))

/** Only the full nodes of a cell have its keys. */
export async function listCellKeys(node: NodeContext): Promise<Identity[]> {
  const hasSecrets = node.cellState !== undefined && holdsSecrets(node.cellState.tree, node.membership.self.peerId)
  return hasSecrets ? (await secretsOf(node).all()).map(deriveKey) : []
}

export function createGet({ content }: NodeContext, members: readonly string[], signal: AbortSignal): Get {
  const fetch = content.fetch([], { members })
  return (cid) => fetch(cid, signal)
}

export async function readBlock(cid: CID, get: Get): Promise<ReturnType<typeof blockCodec.decode>> {
  const bytes = cid.code === dagCbor.code ? await get(cid) : new Uint8Array()
  const block = orUndefined(() => blockCodec.decode(bytes))
  if (block !== undefined) return block
  throw new CodedError('E_MEMORY_FORMAT', `${cid} is not a memory that this release can read`, {
    hint: `${kairos('memory snapshot')} and ${kairos('memory ls')} print CIDs of memory`,
  })
}

/** Lists pins as this node knows them, which needs no quorum. */
export async function* listPins(
  { operations, cellState }: NodeContext,
  start: string,
  signal: AbortSignal,
): AsyncGenerator<PinDocument> {
  for (let after: string | null | undefined; after !== null && cellState !== undefined;) {
    const filter = { name: `kairos-memory:${start}`, withMemory: true } as const
    const page = await operations.pins.stale!().list(filter, { limit: 1000, ...(after && { after }) }, ownWork(signal))
    yield* page.pins.filter(({ name }) => MEMORY_PIN_NAME.test(name))
    after = page.next
  }
}

export async function listRoots(node: NodeContext, signal: AbortSignal): Promise<PinnedRoot[]> {
  const [cellKeys, pins] = [await listCellKeys(node), [] as PinDocument[]]
  for await (const pin of listPins(node, '', signal)) {
    // The names of snapshots sort after those of months.
    if (pin.name.endsWith('snapshot')) break
    if (pin.metadata['part'] !== REMARKS_PART.part) pins.push(pin)
  }
  const read = async (pin: PinDocument): Promise<PinnedRoot> => {
    const holders = [pin.owner, ...pin.allocations].filter(
      (one) => one !== node.membership.self.peerId && !isAway(node, one),
    )
    const fetch: Get = (cid) => node.content.fetch([], { members: holders, silenceMs: ROOT_MS })(cid, signal)
    const get: Get = async (cid) =>
      (await node.content.stored(cid)) ?? (holders.length > 0 ? fetch(cid) : new Uint8Array())
    const found = await readBlock(CID.parse(pin.cid), get).catch(() => undefined)
    const block = found?.kind === 'root' ? found : undefined
    return { pin, block, keys: block && openRoot(block, cellKeys) }
  }
  return Promise.all(pins.map(read))
}

export function openListed(listed: Listed, keys: Identity[], get: Get): Part {
  return createPart(listed, async () => {
    const block = await readBlock(listed.stretch, get)
    const stretch = block.kind === 'stretch' && (await openStretch(block, keys, get))
    return stretch || Promise.reject(refuseStretch('does not open with the keys of its root'))
  })
}

export function listParts(node: NodeContext, roots: OpenRoot[], signal: AbortSignal): Part[] {
  return roots.flatMap(({ pin, block, keys }) => {
    const get: Get = (cid) => createGet(node, pin.allocations, signal)(cid)
    return block.stretches.map((listed) => openListed(listed, keys, get))
  })
}

/** Keeps the blocks that the work stores until it has pinned them. */
export async function withBlocks<T>(
  { content }: NodeContext,
  work: (put: Put, lease: Lease) => Promise<T>,
): Promise<T> {
  const lease = content.local.hold()
  const put: Put = async (codec, bytes) => {
    const cid = CID.createV1(codec, await sha256.digest(bytes))
    await content.put(cid, bytes, lease)
    return cid
  }
  return work(put, lease).finally(() => lease.release())
}

/** Returns a key that no removed member has, and all for whom new blocks are encrypted. */
export async function prepareKeys(
  node: NodeContext,
): Promise<{ key: Identity; recipients: Uint8Array[]; locator: string; further: string[] }> {
  const key = deriveKey(await secretsOf(node).forSealing())
  const recovery = [readSettings(node)?.recipient || [], readFurtherKeys(node)]
    .flat()
    .map((one) => Buffer.from(one, 'hex'))
  const [locator = '', ...further] = recovery.map(locate)
  return { key, recipients: [key.recipient, ...recovery], locator, further }
}

export function pinMemory({ operations }: NodeContext, cid: CID, what: string, asker: Asker): Promise<PinDocument> {
  return operations.pins.add(`${cid}`, memoryPinOptions(what), asker)
}

export function memoryPinOptions(what: string): { name: string; metadata: Record<string, string> } {
  return { name: `kairos-memory:${what}`, metadata: { kind: 'memory' } }
}

/** @param level - it must be higher than that of each root which this one replaces */
export async function pinRoot(
  node: NodeContext,
  { stretches, keys, level }: { stretches: Listed[]; keys: Identity[]; level: number },
  signal: AbortSignal,
): Promise<void> {
  const { recipients, locator, further } = await prepareKeys(node)
  const bytes = encodeRoot({ level, locator, stretches, ...(further.length > 0 && { further }) }, keys, recipients)
  await withBlocks(node, async (put) =>
    pinMemory(node, await put(dagCbor.code, bytes), formatMonth(stretches[0]!.times[1]), ownWork(signal)),
  )
}

/** Another node may be tidying too. */
export function ignoreUnpinned(error: unknown): undefined {
  if (codeOf(error) !== 'E_PIN_UNKNOWN') throw error
}

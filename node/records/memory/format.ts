// The blocks of memory, as spec.md describes them.
import { hash } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { z } from 'zod'
import { stretchCodec, STRETCH_ENTRIES, stretchData, stretchLabel } from '../../../protocols/journal/stretches.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { codeOf, orUndefined } from '../../../protocols/shared/errors.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { decrypt, encrypt } from '../../base/age/age.ts'
import { formatIdentity, parseIdentities, type Identity } from '../../base/age/age-keys.ts'
import {
  MAX_NODES,
  nodeSync,
  phaseEntry,
  readEntry,
  refuseStretch,
  Stretch,
  summarize,
  summedLabel,
} from '../journal/index.ts'

const BLOCK_BYTES = 1_000_000
export const STRETCHES_OF_ROOT = 1200
export const SNAPSHOT_DOMAIN = 'kairos/memory-snapshot/1'

export type Put = (codec: number, bytes: Uint8Array) => Promise<CID>
export type Get = (cid: CID) => Promise<Uint8Array>

const link = z.custom<CID>((value) => CID.asCID(value) !== null)
const phase = phaseEntry.extend({ t: z.int().min(0).max(8.64e15) })
const v = z.literal(1)
const listed = summedLabel.extend({ stretch: link, bytes: z.int().min(0) })
/** A stretch as a root lists it. */
export type Listed = z.output<typeof listed>

const snapshot = stretchLabel.pick({ origin: true, name: true }).extend({
  v,
  kind: z.literal('snapshot'),
  index: z.int().min(0),
  phase,
  note: z.string().max(300),
  nodes: z.array(nodeSync).max(MAX_NODES).exactOptional(),
  signature: bytes(64),
})
const stretch = stretchLabel.omit({ root: true }).extend({
  v,
  kind: z.literal('stretch'),
  checkpoint: stretchData.shape.checkpoint,
  phases: link,
  rest: z.array(link).max(10),
})
const root = z.object({
  v,
  kind: z.literal('root'),
  level: z.int().min(0),
  locator: z.string().max(64),
  /** The locators of the further recovery keys. */
  further: z.array(z.string().max(64)).max(64).exactOptional(),
  stretches: z.array(listed).min(1).max(STRETCHES_OF_ROOT),
  keys: bytes(1, BLOCK_BYTES),
})
const remarks = z.object({
  v,
  kind: z.literal('remarks'),
  locators: z.array(z.string().max(64)).max(64),
  texts: bytes(1, BLOCK_BYTES),
})
export type RemarksBlock = z.output<typeof remarks>
export type SnapshotBlock = z.output<typeof snapshot>
export type StretchBlock = z.output<typeof stretch>
export type RootBlock = z.output<typeof root>

export const blockCodec = defineCodec(
  'memory',
  BLOCK_BYTES,
  z.discriminatedUnion('kind', [snapshot, stretch, root, remarks]),
)
export const phasesCodec = defineCodec('phases', BLOCK_BYTES, z.array(phase).max(STRETCH_ENTRIES))
const restCodec = defineCodec(
  'private entries',
  stretchCodec.maxBytes,
  z.object({
    entries: z.array(stretchData.shape.entries.element.nullable()).max(STRETCH_ENTRIES),
    hashes: stretchData.shape.hashes,
  }),
)

/** Hosts find roots by this. It hides the recipient, because only the cell must be able to encrypt to that. */
export const locate = (recipient: Uint8Array): string => hash('sha256', recipient)

/** Shows a host that a node knows a locator, without telling the locator to cells that do not have it. */
export const proveLocator = (locator: string, peerId: string): Buffer =>
  hash('sha256', `kairos/memory-locator/1 ${locator} ${peerId}`, 'buffer')

export async function writeStretch(source: Stretch, recipients: Uint8Array[], put: Put): Promise<Listed> {
  const [{ checkpoint, hashes, ...data }, label] = [source.data, summarize(source)]
  const phases: z.output<typeof phase>[] = []
  const entries = data.entries.map((encoded) => {
    const entry = phase.safeParse(readEntry(encoded)).data
    // The tree hashes the exact bytes, so a phase in another encoding stays among the private entries.
    if (entry === undefined || Buffer.compare(encode(entry), encoded) !== 0) return encoded
    phases.push(entry)
    return null
  })
  const [plain, sealed] = [phasesCodec.encode(phases), encrypt(restCodec.encode({ entries, hashes }), recipients)]
  const rest: CID[] = []
  for (let at = 0; at < sealed.length; at += BLOCK_BYTES)
    rest.push(await put(RAW, sealed.subarray(at, at + BLOCK_BYTES)))
  const { root: _root, sum: _sum, ...shown } = label
  const block = blockCodec.encode({
    v: 1,
    kind: 'stretch',
    ...shown,
    checkpoint,
    phases: await put(dagCbor.code, plain),
    rest,
  })
  return { ...label, stretch: await put(dagCbor.code, block), bytes: plain.length + sealed.length + block.length }
}

/** @returns undefined if no key fits. @throws {CodedError} E_JOURNAL_TAMPERED */
export async function openStretch(block: StretchBlock, keys: Identity[], get: Get): Promise<Stretch | undefined> {
  const [plain, ...rest] = await Promise.all([block.phases, ...block.rest].map(get))
  let opened: Uint8Array
  try {
    opened = decrypt(Buffer.concat(rest), keys)
  } catch (error) {
    if (codeOf(error) === 'E_FOLDER_KEY') return undefined
    throw refuseStretch('has altered private entries')
  }
  const [{ entries, hashes }, phases] = [restCodec.decode(opened), phasesCodec.decode(plain!)]
  if (entries.filter((entry) => entry === null).length !== phases.length)
    throw refuseStretch('has other phases than it had')
  const { origin, name, from, to, checkpoint } = block
  return new Stretch({
    origin,
    name,
    from,
    to,
    checkpoint,
    hashes,
    entries: entries.map((entry) => entry ?? encode(phases.shift())),
  })
}

type Listing = Pick<RootBlock, 'level' | 'locator' | 'further' | 'stretches'>

const formatBinding = ({ level, locator, stretches }: Listing): string =>
  `# ${hash('sha256', encode({ level, locator, stretches }))}\n`

export function encodeRoot(listing: Listing, keys: Identity[], recipients: Uint8Array[]): Uint8Array {
  const text = `${formatBinding(listing)}${[...new Set(keys.map(formatIdentity))].join('\n')}\n`
  return blockCodec.encode({ v: 1, kind: 'root', ...listing, keys: encrypt(Buffer.from(text), recipients) })
}

/** @returns the keys of the root's stretches, or undefined unless the root was made for one of the given keys */
export function openRoot(block: RootBlock, keys: Identity[]): Identity[] | undefined {
  const text = orUndefined(() => decrypt(block.keys, keys).toString())
  return text?.startsWith(formatBinding(block)) ? parseIdentities(text) : undefined
}

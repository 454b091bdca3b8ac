/** A link to one file. Its manifest holds the payload keys of that file's pieces, which open nothing else. */
import { randomBytes } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { z } from 'zod'
import { defineCodec } from '../../../../../protocols/shared/codec.ts'
import { sharedIdentitiesOf, type Keyring } from './access.ts'
import { decrypt, encrypt, sealChunks } from '../../../../base/age/age.ts'
import { MAX_PIECES } from './cuts.ts'
import type { FileEntry } from './listing.ts'
import { getPayload } from './sealed.ts'
import { putBlock, type Blocks } from './unixfs.ts'

const MAX_LABEL_CHARS = 240
const HEADERS_AT_ONCE = 8

/** The plaintext of a manifest, as JSON. Keys and hashes are in base64url. `start` is where a piece's payload begins. */
export interface Manifest {
  v: 1
  name: string
  size: number
  pieces: [key: string, hash: string, start: number][]
}

/** The CIDs of all manifests begin alike, so people name a link by the end. */
export const linkIdOf = (cid: string): string => cid.slice(-10)

const link = z.custom<CID>((value) => CID.asCID(value) !== null)

/** The block that the home cell pins for a link. It shows only what the cell knows anyway. */
export const linkRootCodec = defineCodec(
  'link root',
  1_048_576,
  z.strictObject({ manifest: link, pieces: z.array(link).min(1).max(MAX_PIECES) }),
)

/** @returns the root's CID, and the manifest's CID and key, which make up the link's address */
export async function writeLink(
  { get, put }: Blocks,
  keyring: Keyring,
  name: string,
  { size, pieces }: FileEntry,
): Promise<{ root: string; cid: string; key: string }> {
  const manifest: Manifest = { v: 1, name, size, pieces: [] }
  for (let from = 0; from < pieces.length; from += HEADERS_AT_ONCE) {
    const batch = pieces.slice(from, from + HEADERS_AT_ONCE).map(async ({ cid, hash, key: listed }) => {
      const { key, start } = await getPayload(get, listed ?? sharedIdentitiesOf(keyring), cid)
      return [key, hash, start] satisfies Manifest['pieces'][number]
    })
    manifest.pieces.push(...(await Promise.all(batch)))
  }
  const key = randomBytes(32)
  const sealed = await putBlock(put, RAW, Buffer.concat(sealChunks(key, Buffer.from(JSON.stringify(manifest)))))
  const root = linkRootCodec.encode({ manifest: sealed, pieces: pieces.map(({ cid }) => CID.parse(cid)) })
  return { root: String(await putBlock(put, dagCbor.code, root)), cid: String(sealed), key: key.toString('base64url') }
}

/** A label tells the folder's devices which file a link shows. The home cell cannot read it. */
export function sealLabel({ identities }: Keyring, path: string, size: number): Uint8Array {
  const chars = [...path]
  const shown = chars.length > MAX_LABEL_CHARS ? `…${chars.slice(-MAX_LABEL_CHARS).join('')}` : path
  return encrypt(Buffer.from(`${size}/${shown}`), [identities[0]!.recipient])
}

/** A link whose label cannot be read must still be listed, so that it can be revoked. */
export function openLabel({ identities }: Keyring, label: Uint8Array): { path: string | null; size: number | null } {
  try {
    const [, size, path] = /^(\d{1,15})\/(.+)$/s.exec(decrypt(label, identities).toString())!
    return { path: path!, size: Number(size) }
  } catch {
    return { path: null, size: null }
  }
}

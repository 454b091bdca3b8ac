import { base58btc } from 'multiformats/bases/base58'
import type { NoteKey } from '../../../consensus/tlog/index.ts'

/** Returns a journal's name. The name identifies the owner, and therefore the key that signs the checkpoints. */
export function originOf(meshId: string, peerId: string, generation = 0): string {
  return `kairos.mesh/${meshId}/${peerId}${generation === 0 ? '' : `/${generation}`}`
}

export interface Origin {
  readonly meshId: string
  readonly peerId: string
  readonly publicKey: Uint8Array
}

/** The bytes that precede the key in an ed25519 peer id, whose multihash holds the whole key. */
const BEFORE_KEY = [0x00, 0x24, 0x08, 0x01, 0x12, 0x20]
const KEY_BYTES = 32

/** @returns undefined for the origin of another kind of log */
export function parseOrigin(origin: string): Origin | undefined {
  const [, meshId = '', peerId = ''] =
    /^kairos\.mesh\/([a-z0-9]{20,80})\/([A-Za-z0-9]{20,80})(?:\/[1-9]\d{0,9})?$/.exec(origin) ?? []
  try {
    const bytes = base58btc.baseDecode(peerId)
    const isKey = bytes.length === BEFORE_KEY.length + KEY_BYTES && BEFORE_KEY.every((byte, k) => bytes[k] === byte)
    return isKey ? { meshId, peerId, publicKey: bytes.subarray(BEFORE_KEY.length) } : undefined
  } catch {
    return undefined
  }
}

/** @param kind - `plain` for the journal's own checkpoints, `timed` for what a witness signs under its own origin */
export function keyOfOrigin(origin: string, kind: NoteKey['kind']): NoteKey | undefined {
  const parsed = parseOrigin(origin)
  return parsed && { name: origin, kind, publicKey: parsed.publicKey }
}

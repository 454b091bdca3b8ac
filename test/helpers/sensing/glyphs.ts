import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { blockOf, signed } from '../../../node/records/glyphs/block.ts'
import type { Glyph, GlyphDraft } from '../../../node/records/glyphs/schema.ts'

const KEY = await generateKeyPair('Ed25519')

/** Signed by a key of this process. */
export function signedGlyph(fields: Partial<GlyphDraft> = {}, key: Ed25519PrivateKey = KEY): Promise<Glyph> {
  return signed({ name: 'Box', guidance: 'Breathe.', ...fields } as GlyphDraft, key, { version: 1 })
}

const block = await blockOf(await signedGlyph())

/** As much of a node's content as glyphs need: whatever is asked for is the same glyph. */
export const GLYPH_CONTENT = {
  resolve: async () => block.cid,
  fetching: () => async () => block.bytes,
  local: { hold: () => ({ add: async () => undefined, release: () => undefined }) },
  async *add() {
    yield { cid: block.cid.toString() }
  },
  put: async () => undefined,
  built: { add: async () => undefined },
}

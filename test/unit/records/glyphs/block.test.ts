import { encode, decode } from '@ipld/dag-cbor'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { blockOf, glyphIn } from '../../../../node/records/glyphs/block.ts'
import { KNOWN, MAX_GLYPH_BYTES, unknownIn } from '../../../../node/records/glyphs/schema.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { signedGlyph } from '../../../helpers/sensing/glyphs.ts'
import { rounds, SEED } from '../../../helpers/seeds.ts'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../../helpers/kairos.ts'

const MEDIA = [{ name: 'a.svg', cid: 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e' }]

function refusal(bytes: Uint8Array): string {
  try {
    glyphIn(bytes)
  } catch (error) {
    return error instanceof CodedError ? error.code : String(error)
  }
  return 'taken'
}

describe('the block of a glyph', () => {
  it('links to its media, so that a pin holds them, and not to the version before', async () => {
    const glyph = await signedGlyph({ media: MEDIA })
    const { cid, bytes } = await blockOf(glyph)
    expect(cid.toString()).to.match(/^bafyrei/)
    expect(glyphIn(bytes)).to.deep.equal(glyph)
    const { media } = decode<{ media: { cid: unknown }[] }>(bytes)
    expect(CID.asCID(media[0]!.cid)?.toString()).to.equal(MEDIA[0]!.cid)
  })

  it('is refused when anything in it is not what its author signed', async () => {
    const glyph = await signedGlyph({ media: MEDIA, frequency: 110 })
    const fields = decode<Record<string, unknown>>((await blockOf(glyph)).bytes)
    for (const change of [{ name: 'Bix' }, { frequency: 111 }, { version: 2 }, { media: [] }, { symbol: 'x' }])
      expect(refusal(encode({ ...fields, ...change })), JSON.stringify(change)).to.equal('E_GLYPH_SIGNATURE')
    const { author } = await signedGlyph({}, await generateKeyPair('Ed25519'))
    expect(refusal(encode({ ...fields, author }))).to.equal('E_GLYPH_SIGNATURE')
  })

  it('keeps the fields of a newer schema, and has none that its own schema does not know', async () => {
    const glyph = await signedGlyph({ schema: 2, mood: { deep: [1.5, 'x'] } })
    const read = glyphIn((await blockOf(glyph)).bytes)
    expect([unknownIn(read), read['mood']]).to.deep.equal([['mood'], { deep: [1.5, 'x'] }])
    const error = await blockOf(await signedGlyph({ mood: 1 })).catch((refused: unknown) => refused)
    expect([codeOf(error), String(error)]).to.deep.equal([
      'E_GLYPH_INVALID',
      'CodedError: this is not a glyph: has no field mood',
    ])
  })

  it('is refused before it is decoded when it is too long, and where it is something else', async () => {
    expect(refusal(new Uint8Array(MAX_GLYPH_BYTES + 1))).to.equal('E_GLYPH_INVALID')
    for (const other of [null, 1, [], {}, { media: 1 }, { media: [1] }, { signature: 'x' }])
      expect(refusal(encode(other)), JSON.stringify(other)).to.equal('E_GLYPH_INVALID')
  })

  it('with any change gives a refusal and nothing else', async () => {
    const { bytes } = await blockOf(await signedGlyph({ media: MEDIA, schema: 2, mood: { a: [true, 1.5] } }))
    const change = fc.tuple(fc.nat(bytes.length - 1), fc.integer({ min: 1, max: 255 }), fc.boolean())
    await fc.assert(
      fc.property(fc.array(change, { minLength: 1, maxLength: 4 }), (changes) => {
        const changed = Uint8Array.from(bytes)
        for (const [at, value] of changes) changed[at]! ^= value
        const isCut = changes[0]![2]
        const given = isCut ? changed.subarray(0, changes[0]![0]) : changed
        if (Buffer.compare(given, bytes) !== 0) expect(refusal(given)).to.match(/^E_GLYPH_/)
      }),
      { seed: SEED, numRuns: rounds(300) },
    )
  })

  it('has each of its fields in the manual', () => {
    const page = readFileSync(join(ROOT, 'docs/features/glyphs.md'), 'utf8')
    expect([...KNOWN].filter((field) => !page.includes(`\n| \`${field}\` |`))).to.deep.equal([])
  })
})

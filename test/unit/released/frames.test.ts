import { expect } from 'chai'
import { RELEASES, readFrames } from '../../helpers/releases.ts'
import { DECODERS } from '../../property/fuzz/decoders.ts'

for (const release of RELEASES) {
  describe(`bytes that nodes of release ${release} signed`, () => {
    for (const [name, frames] of Object.entries(readFrames(release))) {
      it(`are read: ${name}`, () => {
        const decoder = DECODERS.find((one) => one.name === name)
        expect(decoder, 'its codec').to.not.equal(undefined)
        for (const frame of frames) expect(decoder!.decode(frame)).to.not.equal(undefined)
      })
    }
  })
}

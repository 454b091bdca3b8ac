import { expect } from 'chai'
import * as fc from 'fast-check'
import { formatAddCheckpoint, parseAddCheckpoint } from '../../consensus/tlog/index.ts'
import { rounds, SEED } from '../helpers/seeds.ts'
import { SignedLog } from '../helpers/sensing/signed-log.ts'

describe('requests to a witness, from whoever can reach it', () => {
  it('are read in their one spelling only', async () => {
    const request = await new SignedLog('example.com/log').grow(300).request(5)
    const edit = fc.record({
      at: fc.nat(request.length),
      cut: fc.nat(3),
      put: fc.constantFrom('', '\n', '0', ' ', 'é', '\0'),
    })
    await fc.assert(
      fc.property(fc.array(edit, { minLength: 1, maxLength: 4 }), (edits) => {
        const text = edits.reduce((all, { at, cut, put }) => all.slice(0, at) + put + all.slice(at + cut), request)
        const parsed = parseAddCheckpoint(text)
        if (parsed !== undefined) expect(formatAddCheckpoint(parsed)).to.equal(text)
      }),
      { seed: SEED, numRuns: rounds(2_000) },
    )
  })
})

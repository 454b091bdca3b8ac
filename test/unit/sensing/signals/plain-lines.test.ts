import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { fieldValue, parsePoints } from '../../../../node/sensing/signals/inputs/line-protocol.ts'
import { rounds } from '../../../helpers/seeds.ts'

const RUNS = { seed: 7, numRuns: rounds(1000) }

describe('a plain line of line protocol', () => {
  it('is read like the same line after a blank, which takes the general path', async () => {
    const field = fc.stringMatching(/^[ab]=(-?[0-9.]{1,6}i?|t|nan)$/)
    const parts = fc.tuple(
      fc.stringMatching(/^m[ab,="]{0,5}$/),
      fc.array(field, { minLength: 1, maxLength: 3 }),
      fc.option(fc.bigInt(0n, 4n * 10n ** 18n), { nil: '' }),
    )
    const lines = fc.array(
      parts.map((all) => all.join(' ').trim()),
      { minLength: 1, maxLength: 3 },
    )
    const read = (all: string[], blank: string) => [...parsePoints(all.map((line) => blank + line).join('\n'), 'ns')]
    await fc.assert(
      fc.property(lines, (all) => assert.deepEqual(read(all, ''), read(all, ' '))),
      RUNS,
    )
  })

  it('has the value that is nearest to its digits', async () => {
    const decimal = fc.stringMatching(/^-?[0-9]{1,9}(\.[0-9]{0,9})?$/)
    await fc.assert(
      fc.property(decimal, (text) => assert.equal(fieldValue(text), Number(text))),
      RUNS,
    )
    for (const text of ['-', '.', '-.', '1..2', '1-2']) assert.match(fieldValue(text), /not a number/)
  })
})

import assert from 'node:assert/strict'
import { runSeed } from '../faults/folders/run.ts'
import { Checkout } from '../helpers/checkout.ts'
import { SEED } from '../helpers/seeds.ts'

describe('a folder under random operations and faults', function () {
  this.timeout(30 * 60_000)

  describe('on the release 1d45bbe', () => {
    let release: Checkout | undefined
    // The run ends at the first fault, and about one round in ten hits the moment in which a move is half done.
    const repeat = (action: string) =>
      runSeed(SEED, { bin: release!.bin, rounds: Array.from({ length: 100 }, () => [action]) })

    before(async function () {
      release = (await Checkout.of('1d45bbe')) ?? this.skip()
    })
    after(() => release?.remove())

    it('is found to lose files when it is shared during an upload', () =>
      assert.rejects(repeat('share'), /the folder lost/))

    it('is found to commit half of a move when a store is full', () =>
      assert.rejects(repeat('fill a store'), /a stored version lacks|the folder lost/))
  })
})

import { expect } from 'chai'
import type { EpochDocument } from '../../node/app/start/operations.ts'
import { Checkout } from '../helpers/checkout.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../helpers/processes.ts'

const NAMES = ['old', 'new']

for (const flags of [['--idle-epoch', '1h'], ['--no-summaries']])
  describe(`a validator without age limits and one of today, in a mesh with ${flags.join(' ')}`, () => {
    let checkout: Checkout | undefined
    let mesh: Operators
    const binOf = (name: string) => (name === 'old' ? checkout!.bin : undefined)
    const run = (name: string) => mesh.runApart(name, { KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'noise' }, binOf(name))
    const countsBoth = (after: number) =>
      eventually('an epoch counts both sites', async () => {
        const answer = await mesh.call<EpochDocument>('new', 'epochs/show')
        return answer.ok && answer.data.height > after && answer.data.reports === 2 && answer.data.height
      })

    after(async () => {
      await mesh?.close()
      await checkout?.remove()
    })

    it('agree on every epoch although each one crashes, and verify each other’s epochs', async function () {
      this.timeout(5 * LONGEST_START_MS)
      checkout = await Checkout.of('1d45bbe')
      if (checkout === undefined) return this.skip()
      mesh = await Operators.open()
      await mesh.found(NAMES, 500, [], ...flags)
      await Promise.all(NAMES.map(run))
      let height = await countsBoth(0)
      for (const name of NAMES) {
        await mesh.kill(name)
        await run(name)
        height = await countsBoth((await mesh.chain(name))!.height + 4)
      }
      await mesh.reach(height, NAMES)
      // The old release does not name the reference, because it knows only the oscillator.
      const ofOld = (await mesh.epochs('old', height)).map((row) => ({ ...row, reference: 'oscillator' }))
      expect(ofOld).to.deep.equal(await mesh.epochs('new', height))
      for (const [maker, verifier] of [NAMES, NAMES.toReversed()]) {
        const file = mesh.stage.path(`${maker}.epoch`)
        await mesh.stage.did(maker!, ['epoch', 'export', String(height), '-o', file], { bin: binOf(maker!) })
        const verdict = await mesh.stage.json(verifier!, ['epoch', 'verify', file], { bin: binOf(verifier!) })
        expect(verdict).to.include({ recomputed: true })
      }
      for (const name of NAMES) expect(await mesh.logOf(name)).not.to.include('is not valid')
    })
  })

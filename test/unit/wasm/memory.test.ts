import { expect } from 'chai'
import type { CoherenceKernels } from '../../../wasm/index.ts'
import { loadCoherence } from '../../../wasm/index.ts'
import { ENGINES, farthest } from './engines.ts'

/** More than wasm's memory has room for at first, so that it must grow. */
const LARGE = 1 << 19

describe('wasm coherence: memory', () => {
  for (const engine of ENGINES) {
    it(`arrays and banks keep their values when memory grows under them (${engine})`, async () => {
      const kernels = await loadCoherence({ engine })
      const [a, b, c] = [kernels.f64(9), kernels.f64(9), kernels.f64(9)]
      const [old, none] = [a.values, kernels.f64(0)]
      a.values.set([0, 1, 2, 3, 4, 5, 6, 7, 8])
      const leaky = kernels.leakyBank({ form: 'auto', lag: 2, streams: 2, maxSteps: 9, omega: 1, step: 0.1, tau: 1 })
      leaky.phases.fill(0.5)
      leaky.advance(5)
      const goertzel = kernels.goertzelBank({ angles: [0.3], maxValues: 9 })
      goertzel.values.set(a.values)
      const before = stateOf(leaky)
      const large = kernels.f64(LARGE)
      if (engine !== 'typescript') expect(old, 'memory grew').to.have.length(0)
      expect([...a.values]).to.deep.equal([0, 1, 2, 3, 4, 5, 6, 7, 8])
      expect(none.values).to.have.length(0)
      expect(stateOf(leaky)).to.deep.equal(before)
      expect([leaky.phases[0], goertzel.values[8]]).to.deep.equal([0.5, 8])
      kernels.phasors(a, b, c)
      expect(farthest(b.values, a.values.map(Math.cos))).to.be.at.most(1e-12)
      leaky.advance(3)
      expect(leaky.count).to.equal(8)
      goertzel.transform(9)
      expect(goertzel.re[0]).to.be.finite.and.not.equal(0)
      large.free()
      expect(kernels.faults).to.equal(0)
    })

    it(`what is freed is used again (${engine})`, async () => {
      const kernels = await loadCoherence({ engine })
      const sizes: number[] = []
      for (let n = 0; n < 8; n++) {
        const large = kernels.f64(LARGE)
        sizes.push(large.values.buffer.byteLength)
        expect([large.values[0], large.values[LARGE - 1]]).to.deep.equal([0, 0])
        large.values.fill(7)
        large.free()
      }
      expect(new Set(sizes)).to.have.property('size', 1)
    })
  }
})

function stateOf(bank: ReturnType<CoherenceKernels['leakyBank']>): number[] {
  const [re, im] = [new Float64Array(2), new Float64Array(2)]
  bank.read(re, im)
  return [...re, ...im]
}

import { expect } from 'chai'
import type { CoherenceKernels, Floats, KernelArray } from '../../../wasm/index.ts'
import { KernelError, loadCoherence } from '../../../wasm/index.ts'
import { withModules } from '../../unit/wasm/built.ts'
import { farthest, outcome } from '../../unit/wasm/engines.ts'
import { limitedTo, patched } from './patched.ts'

describe('wasm coherence: memory', () => {
  for (const engine of ['simd', 'plain'] as const) {
    describe(`that is full (${engine})`, () => {
      let module: Uint8Array
      let kernels: CoherenceKernels
      let small: KernelArray<Float64Array>[]
      let held: KernelArray<Floats>[]
      before(() => (module = patched(engine, limitedTo(24))))
      beforeEach(async () => {
        kernels = await withModules({ [engine]: module }, (modules) => loadCoherence({ engine, modules }))
        small = [1, 2, 3].map(() => kernels.f64(9))
        held = []
        // Down to single values, until nothing of any size is left.
        for (let length = 1 << 16; length >= 1; length >>= 1) while (take(length)) continue
      })
      afterEach(() => expect([kernels.engine, kernels.faults], 'no trap').to.deep.equal([engine, 0]))

      function take(length: number): boolean {
        const array = outcome(() => kernels.f64(length))
        if (array === 'E_KERNEL_MEMORY' || kernels.faults > 0) return false
        held.push(array as KernelArray<Floats>)
        return true
      }

      const refuses = (work: () => unknown) =>
        expect(work).to.throw(KernelError).with.property('code', 'E_KERNEL_MEMORY')

      it('arrays and banks are refused, whatever their size', () => {
        for (const length of [1 << 10, 1 << 20, 1 << 27]) {
          for (const kind of ['f64', 'f32', 'i32'] as const) refuses(() => kernels[kind](length))
        }
        for (const precision of ['f64', 'f32'] as const) {
          const params = { streams: 100, maxSteps: 100, omega: 1, step: 1, tau: 1 }
          refuses(() => kernels.leakyBank(params, precision))
          refuses(() => kernels.leakyBank({ ...params, maxSteps: 1, form: 'auto', lag: 100 }, precision))
          refuses(() => kernels.goertzelBank({ angles: new Float64Array(60_000), maxValues: 1 }, precision))
          refuses(() => kernels.goertzelBank({ angles: [1], maxValues: 100_000 }, precision))
        }
      })

      it('kernels that need none work on, those that need some are refused', () => {
        const [a, b, c] = small as [KernelArray<Float64Array>, KernelArray<Float64Array>, KernelArray<Float64Array>]
        a.values.set([0, 1, 2, 3, 4, 5, 6, 7, 8])
        kernels.phasors(a, b, c)
        expect(farthest(b.values, a.values.map(Math.cos))).to.be.at.most(1e-12)
        refuses(() => kernels.phaseLockingMatrix(a, 3, 3, b))
      })

      it('what is freed can be had again', () => {
        for (const array of held) array.free()
        const [a, b] = [kernels.f64(9), kernels.f64(9)]
        a.values.fill(1)
        kernels.phaseLockingMatrix(a, 3, 3, b)
        expect(farthest(b.values, new Float64Array(9).fill(1))).to.be.at.most(1e-12)
        kernels.goertzelBank({ angles: [1, 2], maxValues: 1000 }).free()
        kernels.leakyBank({ streams: 100, maxSteps: 100, omega: 1, step: 1, tau: 1 }).free()
      })
    })
  }
})

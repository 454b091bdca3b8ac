import { execFileSync } from 'node:child_process'
import { expect } from 'chai'

const HEAP = new URL('../../../../node/base/host/heap.ts', import.meta.url).href

describe('the heap', () => {
  it('has its young objects collected after each 4 MiB of buffers', () => {
    const program = `
      import { countBuffers } from '${HEAP}'
      import { ownProcess } from '${new URL('own-process.ts', HEAP).href}'
      ownProcess()
      for (let i = 0; i < 4096; i++) countBuffers(Buffer.alloc(65536).length)`
    const trace = execFileSync(process.execPath, ['--trace-gc', '--input-type=module', '-e', program], {
      encoding: 'utf8',
    })
    expect(trace.match(/Scavenge.*testing/g)).to.have.length.within(60, 64)
  })
})

import { expect } from 'chai'

describe('instances of a module', () => {
  it('have their own memory, also when a process holds two copies of the loader', async () => {
    const memories = new Set()
    for (const copy of ['first', 'second']) {
      const { instantiate } = await import(`../../../wasm/instantiate.ts?${copy}`)
      memories.add((await instantiate('coherence', 'coherence.wasm')).memory)
    }
    expect(memories.size).to.equal(2)
  })
})

import { getPriority } from 'node:os'
import { expect } from 'chai'
import { methodsOfScript } from '../../node/agents/calls.ts'
import { Engine } from '../../node/agents/engine.ts'

describe('the runner of agents', () => {
  it('has the priority of its node, so that it does not starve on a busy machine', async () => {
    const engine = new Engine(Date.now)
    try {
      const script = { main: 'a.js', files: { 'a.js': 'export default { greet() {} }' } }
      expect(await methodsOfScript(engine, 'code', () => script)).to.deep.equal(['greet'])
      expect(getPriority(engine.pid)).to.equal(getPriority())
    } finally {
      await engine.stop()
    }
  })
})

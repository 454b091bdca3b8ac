import { expect } from 'chai'
import { Engine } from '../../../../node/extras/compute/agents/engine.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'

const SOURCE = `export default { search: () => 'a'.repeat(8e6).indexOf('a'.repeat(4e6) + 'b'), greet: () => 'hello' }`

describe('an agent in a built-in method that QuickJS cannot interrupt', () => {
  const engine = new Engine(Date.now)
  const agent = {
    code: 'code',
    script: () => ({ main: 'a.js', files: { 'a.js': SOURCE } }),
    opening: () => ({ name: 'a', index: null, args: {}, state: [] }),
    call: () => Promise.reject(new Error('it has no skills')),
    log() {},
  }
  const run = (method: string) => engine.run(agent, { method, arg: null, from: null })
  after(() => engine.stop())

  it('is stopped, and its next step runs', async function () {
    this.timeout(300_000)
    expect(await run('search').catch(messageOf)).to.include('more than 1 s of processor time')
    expect(await run('greet')).to.include({ reply: 'hello' })
  })
})

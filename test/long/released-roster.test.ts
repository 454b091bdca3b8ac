import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { Checkout } from '../helpers/checkout.ts'
import { eventually } from '../helpers/processes.ts'

describe('the roster beside nodes of 0.5.0', function () {
  this.timeout(300_000)
  let checkout: Checkout | undefined
  let mesh: Household
  before(async function () {
    checkout = await Checkout.of('0d9f658')
    if (checkout === undefined) return this.skip()
    mesh = await Household.open()
    for (const name of ['released', 'sensor']) mesh.programs.set(name, checkout.bin)
  })
  after(async () => {
    await mesh?.close()
    await checkout?.remove()
  })

  const rights = async (name) => (await mesh.json(name, 'id')).rights

  it('lets such a node join a new cell, and passes on only `issue` while it is a member', async () => {
    await mesh.found('founder', '--reference', 'oscillator')
    await mesh.join('heir', 'founder')
    await mesh.join('released', 'founder')
    await mesh.signers('heir', ['founder', 'heir', 'released'])
    await mesh.connect('heir', 'released')
    await mesh.leave('founder')
    await mesh.succeeds('released', 'kv', 'put', 'key', 'value')
    expect(await rights('heir')).to.deep.equal(['issue'])
  })

  it('names that node when a function or an agent needs what it lacks', async () => {
    const [script, profile] = [mesh.stage.path('script.js'), mesh.stage.path('profile.json')]
    await writeFile(script, 'export default { fetch: () => new Response() }')
    await writeFile(profile, '{}')
    for (const words of [
      ['function', 'deploy', 'a', script, '--kv', 'KV=a/'],
      ['function', 'deploy', 'a', script, '--cpu', '5s'],
      ['agent', 'start', 'a', script, '--profile', profile],
    ])
      expect((await mesh.kairos('heir', ...words)).stderr).to.include('start released with this release')
    await mesh.succeeds('heir', 'function', 'deploy', 'a', script)
  })

  it('gives `found` to the heir when the last such member is gone, and still admits their light nodes', async () => {
    await mesh.leave('released')
    await eventually('the heir has both rights', async () => (await rights('heir')).includes('found'))
    await mesh.join('sensor', 'heir', '--role', 'light')
    await mesh.succeeds('sensor', 'kv', 'get', 'key')
    const { warning } = await mesh.json('heir', 'invite', '--cell', 'beta', '--rights', 'issue')
    expect(warning.remedy).to.equal('upgrade sensor')
  })
})

import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { eventually } from '../../helpers/processes.ts'

describe('two owners whose third partner is off', function () {
  this.timeout(300_000)
  let mesh: Household
  let editions = 0
  let cid: string

  async function publish(node: string): Promise<string> {
    const input = `edition ${++editions}`
    const args = ['add', '-', '--name', 'survey', '--with', 'beta']
    const { code, stdout, stderr } = await mesh.stage.kairos(node, args, { input })
    expect([code, stderr.includes('Others can')], stderr).to.deep.equal([0, false])
    cid = /baf\w+/.exec(stdout)![0]
    await mesh.did(node, 'kv', 'set', 'shared/edition', input)
    return input
  }
  const read = async (node: string) => [
    await mesh.did(node, 'cat', '@alpha/survey'),
    (await mesh.did(node, 'kv', 'get', 'shared/edition', '--cell', 'alpha')).trim(),
  ]
  const reads = async (node: string, text: string) =>
    expect(await eventually(`${node} reads`, () => read(node).catch(() => false))).to.deep.equal([text, text])
  const problemAt = async (node: string) =>
    JSON.parse((await mesh.kairos(node, 'status', '--json')).stdout).chain.problem?.message
  const restart = (...nodes: string[]) =>
    Promise.all(nodes.map((node) => mesh.end(node))).then(() => Promise.all(nodes.map((node) => mesh.run(node))))

  before(async () => {
    mesh = await Household.open()
    await mesh.found('alpha', '--cell', 'alpha')
    await mesh.join('beta', 'alpha', '--operator', 'beta')
    await mesh.succeeds('beta', 'host', 'allow', 'alpha', '--space', '10MiB')
    await mesh.join('gamma', 'alpha', '--operator', 'gamma')
    const { id } = await eventually('beta is asked', async () =>
      (await mesh.json('beta', 'validator', 'motions')).motions.find(({ state }) => state === 'open'),
    )
    await mesh.succeeds('beta', 'validator', 'vote', id)
    for (const node of ['nas', 'attic']) await mesh.join(node, 'alpha')
    await mesh.signers('beta', ['alpha', 'nas', 'attic', 'beta', 'gamma'])
    await eventually('gamma votes', async () =>
      (await mesh.json('beta', 'validators')).operators.every(({ members }) => members.every(({ power }) => power > 0)),
    )
    await mesh.end('gamma')
    await eventually('the chain has halted', () => problemAt('beta'))
  })
  after(() => mesh.close())

  it('read each version as soon as it is published', async () => {
    for (const node of ['alpha', 'nas', 'attic']) {
      const text = await publish(node)
      expect(await read('beta')).to.deep.equal([text, text])
    }
  })

  it('move a pin that follows the name', async () => {
    await mesh.did('beta', 'pin', 'add', '@alpha/survey', '--follow')
    await publish('alpha')
    await eventually('the pin has followed', async () => (await mesh.did('beta', 'name', 'followed')).includes(cid))
  })

  it('tell a new light node at once whom the chain waits for, and let it read', async () => {
    await mesh.join('phone', 'beta', '--role', 'light', '--allow', 'all')
    await reads('phone', await publish('alpha'))
    expect(await problemAt('phone')).to.equal('no epoch becomes final: gamma is not connected')
  })

  it('go on after the publisher and the reader have restarted', async () => {
    await restart('alpha', 'nas', 'attic', 'beta')
    await reads('beta', `edition ${editions}`)
    await eventually('only gamma is missing', async () =>
      (await problemAt('alpha'))?.endsWith(': gamma is not connected'),
    )
  })

  it('go on with two of three members, of which one has restarted', async () => {
    await Promise.all([mesh.end('attic'), restart('nas')])
    await mesh.succeeds('alpha', 'kv', 'set', 'awake', '1')
    await reads('beta', await publish('alpha'))
  })

  it('believe no member that has continued the cell alone', async () => {
    await Promise.all(['alpha', 'nas'].map(mesh.end, mesh))
    await mesh.did('attic', 'cell', 'recover', '--yes')
    await mesh.run('attic')
    await restart('beta')
    await mesh.confirm('beta', 'attic')
    await mesh.succeeds('attic', 'kv', 'set', 'shared/edition', 'forked')
    for (const args of ['cat @alpha/survey', 'kv get shared/edition --cell alpha'])
      expect((await mesh.kairos('beta', ...args.split(' '))).stderr).to.include('has not approved')
  })
})

import { expect } from 'chai'
import { tooFewSigned } from '../../../../node/mesh/clock/collect-stamp.ts'
import { answeredWith } from '../../../helpers/api/canned-api.ts'
import { peer } from '../../consensus/cell-state/cell.ts'

const NO_ROUTE = { code: 'E_NO_ROUTE', message: 'nothing is here', hint: '/api/v1/openapi.json lists all routes' }

describe('a node of an earlier release', () => {
  for (const line of ['model ps', 'mcp --list', 'time stamp -'])
    it(`is said to need an upgrade by ${line}`, async () => {
      const { code, stderr } = await answeredWith(404, { error: NO_ROUTE }, line)
      expect([code, stderr.split('\n')[0]]).to.deep.equal([
        4,
        'error E_NO_ROUTE: this node does not know the command and needs an upgrade',
      ])
    })

  it('is not suspected where only the WebSocket is refused', async () => {
    const { stderr } = await answeredWith(400, { error: { code: 'E_PARAMETER', message: 'no upgrade' } }, 'mcp --list')
    expect(stderr).to.include('E_NODE_UNREACHABLE: the node does not accept a WebSocket')
  })
})

describe('a member of an earlier release', () => {
  const [self, old, away, slow] = ['new', 'past', 'away', 'busy'].map(peer)
  const names = { [self]: 'new', [old]: 'old', [away]: 'away', [slow]: 'slow' }
  const statuses = { [old]: { heads: { commands: '4' } }, [slow]: { heads: { commands: '5' } } }
  const node = {
    membership: { self: { peerId: self }, member: (id: string) => ({ name: names[id] }) },
    network: { link: () => undefined, status: (id: string) => statuses[id] },
  }

  it('is named when a time stamp lacks its signature', () => {
    const { message, hint } = tooFewSigned(node, 25, [old, away, slow])
    expect(message).to.match(/missing: old, away, slow$/)
    expect(hint).to.match(/^upgrade old: /)
    expect(tooFewSigned(node, 50, [away, slow]).hint).to.not.include('upgrade')
  })
})

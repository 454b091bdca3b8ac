import { expect } from 'chai'
import { answeredWith } from '../../../helpers/api/canned-api.ts'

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

import { expect } from 'chai'
import { answeredWith } from '../../../helpers/api/canned-api.ts'

const NO_ROUTE = { code: 'E_NO_ROUTE', message: 'nothing is here', details: { kind: 'unknown-route' } }

describe('a node of an earlier release', () => {
  for (const line of ['model ps', 'time stamp -'])
    it(`is said to need an upgrade by ${line}`, async () => {
      const { code, stderr } = await answeredWith(404, { error: NO_ROUTE }, line)
      expect([code, stderr.split('\n')[0]]).to.deep.equal([
        4,
        'error E_NO_ROUTE: this node does not know the command and needs an upgrade',
      ])
    })
})

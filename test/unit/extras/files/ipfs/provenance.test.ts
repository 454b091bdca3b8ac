import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { publishingRisk } from '../../../../../node/extras/files/ipfs/provenance.ts'
import { cidOf } from '../../../consensus/cell-state/pins.ts'

const { signal } = new AbortController()
const self = { peerId: 'A', name: 'desk', cell: 'home', role: 'full' }
const other = { ...self, peerId: 'B', name: 'nas' }

/** Asks about a block that the other member holds, and about which it gives this answer. */
function riskAfter(answer, member = other) {
  const node = {
    content: { built: { find: async () => 'none' }, isHeldBy: async () => true },
    membership: { self, members: () => [member], member: () => member },
    operations: { query: () => [{ peerId: member.peerId, name: member.name, ...answer }] },
  }
  return publishingRisk(node, { suspect: async () => {} }, CID.parse(cidOf(1)), signal)
}

describe('a block that another member holds', () => {
  it('may be published if that member has built or inherited it', async () => {
    for (const record of ['built', 'inherited'])
      expect(await riskAfter({ data: { isFromOutside: false, record } })).to.equal(undefined)
  })

  it('is refused if the member has no record of it, or cannot say', async () => {
    expect(await riskAfter({ data: { isFromOutside: false, record: 'none' } })).to.match(/has built \w+ from bytes$/)
    for (const answer of [{ data: { isFromOutside: false } }, { error: { code: 'E_QUERY_UNKNOWN' } }])
      expect(await riskAfter(answer)).to.include('nas did not answer')
  })

  it('is refused if it is inherited but foreign, or if only another cell has built it', async () => {
    expect(await riskAfter({ data: { isFromOutside: true, record: 'inherited' } })).to.include('came from outside')
    const built = { data: { isFromOutside: false, record: 'built' } }
    expect(await riskAfter(built, { ...other, cell: 'away' })).to.include('no member of the cell')
  })
})

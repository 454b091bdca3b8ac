import { expect } from 'chai'
import { createSchema } from '../../../../node/base/config/schema.ts'
import { connectionLimit } from '../../../../node/mesh/network/capacity.ts'
import { hasPlaceFor } from '../../../../node/mesh/network/reach/relay-policy.ts'
import { networkConfig } from '../../../../node/mesh/network/settings.ts'

const configOf = (network: object) => networkConfig(createSchema({}).type.parse({ network }))
const membership = { self: { role: 'full', cell: 'alpha' }, member: () => ({ role: 'light', cell: 'alpha' }) }

function hasPlace(network: object, held: number, isLarge: boolean): boolean {
  const holders = Array.from({ length: held }, (_, at) => ({ peerId: `site-${at}` }))
  return hasPlaceFor({ membership, config: configOf(network) } as any, 'new', holders, isLarge)
}

describe('the limits of a full node whose cell has 1,000 sites', () => {
  it('grow from their defaults in a large mesh', () => {
    expect([false, true].map((isLarge) => connectionLimit(configOf({}), isLarge))).to.eql([1000, 2000])
    expect([hasPlace({}, 127, false), hasPlace({}, 128, false), hasPlace({}, 1000, true)]).to.eql([true, false, true])
  })

  it('stay as the operator has set them', () => {
    expect(connectionLimit(configOf({ max_connections: 300 }), true)).to.equal(300)
    expect(hasPlace({ relay: { max_reservations: 10 } }, 10, true)).to.equal(false)
  })
})

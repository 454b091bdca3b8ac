import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { witnessFacts } from '../../../../../node/extras/ops/watch/witness-facts.ts'

const epoch = (text: string) => CID.createV1(0x71, identity.digest(Buffer.from(text)))

describe('the facts of a witness', () => {
  const factsOf = (heads: Record<string, string>, followed = []) =>
    witnessFacts({
      use: () => ({ listFollowed: () => followed }),
      clock: { now: () => Date.UTC(2027, 0, 10) },
      chain: {
        state: { height: 5, operators: [] },
        head: epoch('five').bytes,
        cidAt: async (height) => (height === 4 ? epoch('four').bytes : undefined),
        contact: { isCutOff: false },
      },
      network: { libp2p: { getPeers: () => Object.keys(heads) }, status: (name) => ({ heads: { mesh: heads[name] } }) },
      membership: { member: (name) => ({ name, role: 'full' }), recall: () => ({ role: 'light' }) },
    })

  it('name a node with another epoch, and none that is only behind, ahead or beyond the kept epochs', async () => {
    const heads = { a: `5:${epoch('five')}`, b: `4:${epoch('four')}`, c: `6:${epoch('six')}`, d: `1:${epoch('one')}` }
    expect(await factsOf(heads)).to.eql([])
    const [fact] = await factsOf({ ...heads, e: `4:${epoch('fork')}` })
    expect([fact.id, fact.text.split(': ')[1]]).to.eql(['conflicting-epochs', 'e at epoch 4'])
  })

  it('give a light node and a journal that was left a day, and forget a removed node', async () => {
    const [lately, longAgo] = ['2027-01-09T12:00:00Z', '2027-01-08T12:00:00Z']
    const row = (name, more) => ({ name, peerId: name, state: 'whole', checked: lately, ...more })
    const facts = await factsOf({}, [
      row('a', { state: 'left', contradicted: lately }),
      row('b', { state: 'left', contradicted: longAgo }),
      row('c', { checked: longAgo }),
      row('d', { checked: longAgo, isRevoked: true }),
    ])
    expect(facts.map(({ id }) => id)).to.eql(['rewritten/a', 'unheard/c'])
  })
})

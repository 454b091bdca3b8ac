import { expect } from 'chai'
import { block, certificate, heights } from './heights.ts'
import { settle } from './ports.ts'
import { proposal, vote } from './scripted.ts'

describe('a validator with a faulty engine', () => {
  let { node, begin } = heights()
  beforeEach(() => void ({ node, begin } = heights()))
  afterEach(() => node.mesh.stop())

  const own = (number, round = 0) => vote(1, number && block(number), 0, round)
  async function countSent(...messages): Promise<number> {
    await begin()
    node.do(...messages.map((message) => ({ type: 'publish', bytes: node.encode(message) })))
    await settle()
    return node.trace.filter((line) => line.startsWith('publish')).length
  }
  function expectStop(breach: string): void {
    expect(node.mesh.status.step).to.equal('stopped')
    expect(node.fatal[0]).to.include({ code: 'E_INVARIANT' }).and.have.property('message').that.includes(breach)
  }

  it('stops before it sends a second, different vote', async () => {
    expect(await countSent(own(1), own(1), own(2, 1), own(undefined), own(2, 2))).to.equal(3)
    expectStop('prevote in round 0 of epoch 1')
  })

  it('stops before it sends a second, different proposal', async () => {
    expect(await countSent(proposal(1, block(1), 3), proposal(1, block(2), 3))).to.equal(1)
    expectStop('proposal in round 3')
  })

  it('stops before it contradicts a vote from before its restart', async () => {
    await node.wal.append(1, [node.encode(own(1))])
    expect(await countSent(own(2))).to.equal(0)
    expectStop('prevote in round 0')
  })

  it('is not stopped by contradictions that peers have sent, even with its own key', async () => {
    const heard = [own(1), own(2), vote(1, block(1)), vote(1, block(2))]
    await node.wal.append(
      1,
      heard.map((message) => node.encode(message)),
    )
    expect([await countSent(...heard.slice(1)), node.fatal]).to.deep.equal([3, []])
  })

  it('stops before it stores a decision without a quorum', async () => {
    await begin()
    node.do({ type: 'decide', certificate: { ...certificate(1), signatures: [own(1), own(1), vote(1, block(1))] } })
    await settle()
    expectStop('without a quorum')
    expect(node.disk.chain).to.deep.equal([])
  })
})

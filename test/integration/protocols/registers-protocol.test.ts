import { expect } from 'chai'
import { answersTo } from '../../../node/state/registers/compare.ts'
import { Replication } from '../../../node/state/registers/replication.ts'
import { Spaces } from '../../../node/state/registers/spaces.ts'
import { serveReplica } from '../../../protocols/registers/index.ts'
import { connect, startLibp2p, until } from '../../helpers/network/libp2p-pair.ts'
import { MemorySublevel } from '../../helpers/storage/memory-sublevel.ts'

const newSpaces = () => new Spaces(new MemorySublevel(), () => undefined)

describe('a replica of registers that gets no answer about removals', () => {
  let own, other, replication

  beforeEach(async () => {
    ;[own, other] = await Promise.all([startLibp2p(), startLibp2p()])
    await connect(own, other)
    const node = {
      membership: { meshId: 'mesh', self: { name: 'own' }, member: () => ({ name: 'other', cell: 'alpha' }) },
      network: { libp2p: own, pubsub: { getSubscribers: () => [other.peerId] } },
      log: { forComponent: () => ({ debug: () => undefined }) },
    }
    replication = new Replication(node, newSpaces())
  })
  afterEach(async () => {
    await replication.stop()
    await Promise.all([own.stop(), other.stop()])
  })

  async function compareWith(answer) {
    await serveReplica(other, { isMember: () => true, answer, judge: () => undefined })
    await replication.compare()
  }

  it('takes a peer that stays connected for an earlier release', async () => {
    await compareWith(() => [])
    await until(() => replication.outdated().length > 0)
    expect(replication.outdated()).to.deep.equal(['other'])
  })

  it('does not take a peer whose connection is lost for one', async () => {
    await compareWith((request) => {
      if (request.type !== 'compare') return answersTo(newSpaces(), request)
      other.getConnections().forEach((connection) => connection.abort(new Error('cut')))
      return []
    })
    expect(replication.outdated()).to.deep.equal([])
  })
})

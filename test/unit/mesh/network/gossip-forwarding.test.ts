import { expect } from 'chai'
import type { GossipSub } from '@libp2p/gossipsub'
import { forwardSparingly } from '../../../../node/mesh/network/gossip/forwarding.ts'
import type { TopicSpec } from '../../../../node/mesh/network/types.ts'
import { until } from '../../../helpers/until.ts'

describe('the forwarding of gossip', () => {
  function gossip(subscribers: number) {
    const [forwarded, flooded]: [string[], boolean[]] = [[], []]
    const library = Object.assign(new EventTarget(), {
      getSubscribers: () => Array.from({ length: subscribers }),
      reportMessageValidationResult: (msgId: string) => forwarded.push(msgId),
      publish: (_topic: string, _data: Uint8Array, options: { floodPublish: boolean }) =>
        flooded.push(options.floodPublish),
    })
    const topics = [{ topic: 'patient', isPatient: true }, { topic: 'urgent' }] as TopicSpec[]
    const pubsub = forwardSparingly(library as unknown as GossipSub, topics)
    const receive = (msgId: string, topic: string, propagationSource = 'author'): void => {
      const msg = { type: 'signed', topic, from: { equals: (peer: string) => peer === 'author' } }
      library.dispatchEvent(new CustomEvent('gossipsub:message', { detail: { msgId, msg, propagationSource } }))
    }
    return { pubsub, forwarded, flooded, receive }
  }

  it('holds only the first hop of a patient topic, and then forwards in order', async () => {
    const { forwarded, receive } = gossip(8)
    receive('first', 'patient')
    receive('second', 'patient')
    receive('relayed', 'patient', 'neighbour')
    receive('urgent', 'urgent')
    expect(forwarded).to.deep.equal(['relayed', 'urgent'])
    await until(() => forwarded.length > 2)
    expect(forwarded.slice(2)).to.deep.equal(['first', 'second'])
  })

  it('sends to all subscribers only if they are few and the topic is patient', async () => {
    const [few, many] = [gossip(12), gossip(13)]
    for (const { pubsub } of [few, many])
      for (const topic of ['patient', 'urgent']) await pubsub.publish(topic, Uint8Array.of(1))
    expect([...few.flooded, ...many.flooded]).to.deep.equal([true, false, false, false])
    many.receive('first', 'patient')
    expect(many.forwarded).to.deep.equal(['first'])
  })
})

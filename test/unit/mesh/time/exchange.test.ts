import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect } from 'chai'
import { PeerClock } from '../../../../node/mesh/time/mesh/peer-clock.ts'
import { TimeDatagrams } from '../../../../protocols/time/datagrams.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('measuring the clock of a peer', () => {
  const ping = (asked, offset) => ({
    asked,
    received: asked + 1 + offset,
    sent: asked + 1 + offset,
    answered: asked + 2,
  })

  it('discards a negative delay', () => {
    expect(new PeerClock().add([{ asked: 0, received: 10, sent: 20, answered: 5 }])).to.equal(false)
  })

  it('forgets earlier bursts that contradict a new one', () => {
    const clock = new PeerClock()
    clock.add([ping(0, 100)])
    clock.add([ping(1000, 5000)])
    expect(clock.offsetAt(1002)).to.equal(5000)
  })

  inFull.it('works over UDP only with the key that the peer handed out', async () => {
    const sockets = [createSocket('udp4'), createSocket('udp4')]
    await Promise.all(sockets.map((socket) => once(socket.bind(0, '127.0.0.1'), 'listening')))
    try {
      const [asker, peer] = sockets.map((socket) => new TimeDatagrams(socket))
      const access = peer.accessFor('asker')
      const { asked, received, sent, answered } = await eventually('a ping is answered', () =>
        asker.ping('127.0.0.1', access),
      )
      expect([asked, received, sent, answered]).to.deep.equal(
        [asked, received, sent, answered].toSorted((a, b) => a - b),
      )
      expect(await asker.ping('127.0.0.1', { ...access, key: peer.accessFor('other').key })).to.equal(undefined)
    } finally {
      for (const socket of sockets) socket.close()
    }
  })
})

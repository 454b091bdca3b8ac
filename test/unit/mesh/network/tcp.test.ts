import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { multiaddr } from '@multiformats/multiaddr'
import { freePort, holdPort } from '../../../helpers/ports.ts'
import { startLibp2p } from '../../../helpers/network/libp2p-pair.ts'

describe('TCP listeners', () => {
  it('give their port back when they are closed while they begin to listen', async () => {
    const node = await startLibp2p()
    const port = await freePort()
    const address = multiaddr(`/ip4/127.0.0.1/tcp/${port}`)
    await Promise.all([node.listen(address), node.unlisten(address)])
    const { isHeld, release } = await holdPort(port)
    await Promise.all([release(), node.stop()])
    expect(isHeld).to.equal(true)
  })
})

describe('the patch that joins the writes of a TCP connection', () => {
  it('finds the socket of libp2p, and holds what one turn writes until the turn is over', async () => {
    const [a, b] = await Promise.all([startLibp2p(), startLibp2p()])
    try {
      const { maConn, muxer } = await a.dial(b.getMultiaddrs())
      await setImmediate()
      const { socket } = maConn
      const [write, held] = [socket.write.bind(socket), []]
      socket.write = (piece) => (held.push(socket.writableCorked), write(piece))
      await muxer.ping()
      expect([...new Set(held)]).to.deep.equal([1])
      await setImmediate()
      expect(maConn.socket.writableCorked).to.equal(0)
    } finally {
      await Promise.all([a.stop(), b.stop()])
    }
  })
})

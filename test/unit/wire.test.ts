import { expect } from 'chai'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { connect, createServer, type AddressInfo } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Wire } from '../helpers/network/wire.ts'
import { eventually } from '../helpers/processes.ts'

describe('the wire of the fault tests', () => {
  const { random } = Math
  afterEach(() => {
    Math.random = random
  })

  it('carries waiting writes over a lossy link together, in order and before the close', async function () {
    if (!existsSync('/proc/net/tcp')) this.skip()
    // Every packet is delayed, and none is lost.
    Math.random = () => 0.5
    const arrivals: string[] = []
    const server = createServer((socket) => socket.on('data', (bytes) => arrivals.push(String(bytes))))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const wire = await Wire.open((server.address() as AddressInfo).port)
    const caller = connect({ host: '127.0.0.1', port: wire.port, noDelay: true })
    try {
      caller.write('hello')
      await eventually('the connection stands', () => arrivals.pop())
      wire.disturb(() => 'both')
      const writes = Array.from({ length: 50 }, (_, at) => `${at} `)
      for (const text of writes) {
        caller.write(text)
        await nextTurn()
      }
      expect(arrivals).to.deep.equal([])
      caller.end()
      wire.disturb(() => 'loss')
      await eventually('all writes have arrived', () => arrivals.join('') === writes.join(''))
      expect(arrivals.length).to.be.at.most(3)
      await once(server.close(), 'close')
    } finally {
      caller.destroy()
      wire.close()
      server.close()
    }
  })
})

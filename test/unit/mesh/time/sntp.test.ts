import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect } from 'chai'
import { serveSntp, sntpAnswer } from '../../../../node/mesh/time/sntp.ts'
import { eventually } from '../../../helpers/processes.ts'

const NOW = { time: Date.UTC(2027, 0, 1) + 250, utcBoundMs: 500 }
const request = (first = 0x23, size = 48) => Buffer.alloc(size, 7).fill(first, 0, Math.min(1, size))

describe('the SNTP server', () => {
  it('answers a client with the time, its bound, and the client’s own time stamp', () => {
    const answer = sntpAnswer(request(), NOW)
    expect([answer.length, answer[0], answer.readUInt32BE(8)]).to.deep.equal([48, 0x24, 2 ** 15])
    expect(answer.subarray(24, 32)).to.deep.equal(request().subarray(40))
    expect([answer.readUInt32BE(32), answer.readUInt32BE(36)]).to.deep.equal([4_007_750_400, 2 ** 30])
  })

  it('says that it is not synchronised when nobody vouches for UTC', () => {
    expect(sntpAnswer(request(), { ...NOW, utcBoundMs: Infinity })[0] >> 6).to.equal(3)
  })

  it('wraps its seconds in 2036', () => {
    expect(sntpAnswer(request(), { ...NOW, time: Date.parse('2036-02-07T06:28:21Z') }).readUInt32BE(32)).to.equal(5)
  })

  it('ignores other modes, versions and sizes', () => {
    for (const packet of [
      request(0x24),
      request(0x26),
      request(0x27),
      request(0x2b),
      request(0x23, 47),
      request(0x23, 68),
      request(0, 0),
    ])
      expect(sntpAnswer(packet, NOW)).to.equal(undefined)
  })

  it('limits the answers to one address', async () => {
    const [server, client] = [createSocket('udp4'), createSocket('udp4')]
    const outcomes = []
    serveSntp(
      server,
      () => NOW,
      (outcome) => outcomes.push(outcome),
    )
    await Promise.all([server, client].map((socket) => once(socket.bind(0, '127.0.0.1'), 'listening')))
    try {
      for (let sent = 0; sent < 100; sent++) client.send(request(), server.address().port, '127.0.0.1')
      await eventually('a request is refused', () => outcomes.includes('limited'))
      expect(outcomes.slice(0, 32)).to.deep.equal(Array(32).fill('answered'))
    } finally {
      server.close()
      client.close()
    }
  })
})

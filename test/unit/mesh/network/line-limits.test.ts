import { mock } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { LineLimits } from '../../../../node/mesh/network/transport/line-limits.ts'

describe('the limits of a line', () => {
  const holds = (limits: LineLimits, address = '/ip4/203.0.113.7/tcp/1') =>
    limits.find('download', () => multiaddr(address)) !== undefined
  afterEach(() => mock.timers.reset())

  it('hold in their own direction, until they are changed', () => {
    const limits = new LineLimits({ upload_rate_bytes: 200_000 })
    expect(holds(limits)).to.equal(false)
    limits.change({ download_rate_bytes: 300_000 })
    expect([holds(limits), limits.upload.bytesPerSecond]).to.deep.equal([true, 200_000])
    limits.change({ download_rate_bytes: 0 })
    expect(holds(limits)).to.equal(false)
  })

  it('spare direct connections to private addresses only when asked', () => {
    const limits = new LineLimits({ download_rate_bytes: 300_000 })
    const addresses = ['/ip4/192.168.1.2/tcp/1', '/ip4/192.168.1.2/tcp/1/p2p-circuit', '/ip4/8.8.8.8/tcp/1']
    expect(addresses.map((one) => holds(limits, one))).to.deep.equal([true, true, true])
    limits.change({ rate_spares_lan: true })
    expect(addresses.map((one) => holds(limits, one))).to.deep.equal([false, true, true])
  })

  it('follow the local time of day, also past midnight', () => {
    const limits = new LineLimits({ download_rate_bytes: 300_000, rate_hours: ['08:00-12:30', '22:00-01:00'] })
    mock.timers.enable({ apis: ['Date'] })
    const hours = [0.5, 1, 7.9, 8, 12.4, 12.5, 21.9, 22, 23.9].filter((hour) => {
      mock.timers.setTime(new Date(2027, 0, 5, 0, 60 * hour).getTime())
      return holds(limits, '/ip4/8.8.8.8/tcp/1')
    })
    expect(hours).to.deep.equal([0.5, 8, 12.4, 22, 23.9])
  })
})

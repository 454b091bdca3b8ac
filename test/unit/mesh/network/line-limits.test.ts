import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { mock } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { LineLimits } from '../../../../node/mesh/network/transport/line-limits.ts'

describe('the limits of a line', () => {
  const holds = (limits: LineLimits, address = '/ip4/203.0.113.7/tcp/1') =>
    limits.find('download', () => multiaddr(address)) !== undefined
  afterEach(() => {
    mock.reset()
    syncBuiltinESMExports()
  })

  it('hold in their own direction, until they are changed', () => {
    const limits = new LineLimits({ upload_rate_bytes: 200_000 })
    expect(holds(limits)).to.equal(false)
    limits.change({ download_rate_bytes: 300_000 })
    expect([holds(limits), limits.upload.bytesPerSecond]).to.deep.equal([true, 200_000])
    limits.change({ download_rate_bytes: 0 })
    expect(holds(limits)).to.equal(false)
  })

  it('spare the machine’s own links only when asked, and neither tunnels nor routed networks', () => {
    const card = (cidr: string, mac = '02:00:00:00:00:01') => ({ cidr, mac })
    mock.method(os, 'networkInterfaces', () => ({
      lan: [card('192.168.1.1/24'), card('2001:db8:5::1/128')],
      office: [card('10.8.0.1/24', '00:00:00:00:00:00')],
      ztabcdef: [card('10.9.0.1/24')],
    }))
    syncBuiltinESMExports()
    const limits = new LineLimits({ download_rate_bytes: 300_000 })
    const near = ['/ip4/192.168.1.2', '/ip6/2001:db8:5::2', '/ip4/127.0.0.1'].map((host) => `${host}/tcp/1`)
    const far = ['/ip4/10.8.0.2', '/ip4/10.9.0.2', '/ip4/192.168.2.2', '/ip6/2001:db8:6::2', `${near[0]}/p2p-circuit`]
    expect(near.filter((one) => holds(limits, one))).to.deep.equal(near)
    limits.change({ rate_spares_lan: true })
    expect([...near, ...far].filter((one) => holds(limits, one))).to.deep.equal(far)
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

import type { Socket } from 'node:net'
import { once } from 'node:events'
import type { Connection } from '@libp2p/interface'
import { defaultLogger } from '@libp2p/logger'
import { expect } from 'chai'
import { HostChanges } from '../../../../node/mesh/network/connections/host-changes.ts'
import { isOutlived, judgeLink, type LinkHealth } from '../../../../node/mesh/network/connections/link-health.ts'
import { isAnswering, Liveness } from '../../../../node/mesh/network/connections/liveness.ts'
import { partsOf } from '../../../../node/mesh/network/patches/connection-parts.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { connect, startLibp2p, until, type TestLibp2p } from '../../../helpers/network/libp2p-pair.ts'

const socketOf = (connection: Connection) => (connection as unknown as { maConn: { socket: Socket } }).maConn.socket

describe('the health of a link', () => {
  const idle: LinkHealth = { heardAt: 0, pingedAt: 0, isPingOpen: false, roundTripMs: 0, outlivedAt: undefined }
  const pinged = { ...idle, isPingOpen: true }

  it('asks for a ping after 1.5 s of silence on a watched link, and every 10 s on any link', () => {
    expect([1_000, 1_500].map((now) => judgeLink(idle, now, true))).to.deep.equal(['alive', 'ping'])
    expect([9_500, 10_000].map((now) => judgeLink(idle, now, false))).to.deep.equal(['alive', 'ping'])
  })

  it('lets a link between members rest for 4 s, unless something that was sent gets no answer', () => {
    expect([3_500, 4_000].map((now) => judgeLink(idle, now, true, true))).to.deep.equal(['alive', 'ping'])
    const asked = { ...idle, askedAt: 500 }
    expect([1_000, 1_500].map((now) => judgeLink(asked, now, true, true))).to.deep.equal(['alive', 'ping'])
  })

  it('suspects a silent link early, but gives a peer that may be busy 20 s', () => {
    const verdicts = [1_500, 2_000, 19_500, 20_000].map((now) => judgeLink(pinged, now, true))
    expect(verdicts).to.deep.equal(['alive', 'suspect', 'suspect', 'dead'])
  })

  it('is more patient with a long link', () => {
    expect(judgeLink({ ...pinged, roundTripMs: 200 }, 2_500, true)).to.equal('alive')
  })

  it('takes any arriving data for life while a ping waits behind it', () => {
    expect(judgeLink({ ...pinged, heardAt: 59_000 }, 60_000, true)).to.equal('alive')
  })

  it('ends a silent link a second after the peer has shown on another link that it runs', () => {
    expect(isOutlived(pinged, { ...idle, heardAt: 500 }), 'the peer may have stalled since').to.equal(false)
    expect(isOutlived(pinged, { ...idle, heardAt: 2_500 })).to.equal(true)
    const verdicts = [3_000, 3_500].map((now) => judgeLink({ ...pinged, outlivedAt: 2_500 }, now, false))
    expect(verdicts).to.deep.equal(['suspect', 'dead'])
  })
})

describe('changes of the host', () => {
  it('are a lost address, a new address and a sleep, and nothing else', async () => {
    let [addresses, now] = [['127.0.0.1', '192.168.1.10'], 0]
    const told: string[][] = []
    const changes = new HostChanges({
      addresses: () => addresses,
      now: () => now,
      onChange: (lost) => told.push([...lost]),
    })
    await changes.start()
    await changes.stop()
    const look = (afterMs: number, ...others: string[]) => {
      ;[addresses, now] = [['127.0.0.1', ...others], now + afterMs]
      changes.look()
      return told.splice(0)
    }
    expect(look(3_000, '192.168.1.10')).to.deep.equal([])
    expect(look(1_000, '192.168.1.77')).to.deep.equal([['192.168.1.10']])
    expect(look(1_000, '192.168.1.77', '10.0.0.2')).to.deep.equal([[]])
    expect(look(600_000, '192.168.1.77', '10.0.0.2')).to.deep.equal([[]])
  })
})

describe('liveness of connections', () => {
  let [a, b]: TestLibp2p[] = []
  let liveness: Liveness

  async function connected(options: { isWatched: boolean; tickEveryMs?: number }) {
    await connect(a!, b!)
    await until(
      async () => (await a!.peerStore.get(b!.peerId)).protocols.length > 1 && b!.getConnections().length === 1,
    )
    liveness = new Liveness({ ...options, libp2p: a!, logger: defaultLogger(), isWatched: () => options.isWatched })
    await liveness.start()
    return { ours: a!.getConnections()[0]!, theirs: b!.getConnections()[0]! }
  }

  beforeEach(async () => {
    ;[a, b] = await Promise.all([startLibp2p(), startLibp2p()])
  })
  afterEach(async () => {
    await liveness.stop()
    await Promise.all([a!.stop(), b!.stop()])
  })

  it('measures the round trip, and leaves a peer alone that speaks no ping protocol', async () => {
    const { ours } = await connected({ isWatched: false })
    await until(() => ours.rtt !== undefined)
    expect(isAnswering(ours)).to.equal(true)
  })

  it('cuts a peer that falls silent', async () => {
    const { theirs } = await connected({ isWatched: false, tickEveryMs: 5 })
    const gone = once(a!, 'peer:disconnect')
    socketOf(theirs).pause()
    await gone
    expect(a!.getConnections()).to.deep.equal([])
  })

  it('takes small frames for life while its own ping has no answer', async () => {
    await connect(a!, b!)
    await until(() => b!.getConnections().length === 1)
    const [ours, theirs] = [a!.getConnections()[0]!, b!.getConnections()[0]!]
    partsOf(ours).muxer!.ping = () => new Promise(() => undefined)
    let ticks = 0
    liveness = new Liveness({ libp2p: a!, logger: defaultLogger(), tickEveryMs: 2, isWatched: () => ++ticks < 0 })
    await liveness.start()
    // A silent connection would be cut after 40 ticks.
    const goesOn = () => ticks < 60 && ours.status === 'open'
    while (goesOn()) await partsOf(theirs).muxer!.ping()
    expect(ours.status).to.equal('open')
  })

  inFull.it('replaces a broken connection to a watched peer, and identifies the peer again for gossip', async () => {
    const { ours, theirs } = await connected({ isWatched: true, tickEveryMs: 200 })
    socketOf(theirs).pause()
    await once(a!, 'connection:close')
    const [{ detail }] = await once(a!, 'peer:identify')
    expect(ours.status).to.equal('aborted')
    expect(a!.getConnections()).to.deep.equal([detail.connection])
  })

  inFull.it('keeps a connection whose answer is only late', async () => {
    const { ours, theirs } = await connected({ isWatched: false, tickEveryMs: 100 })
    await until(() => ours.rtt !== undefined)
    socketOf(theirs).pause()
    await a!.peerStore.patch(b!.peerId, { multiaddrs: [] })
    liveness.hostChanged(new Set())
    await until(() => !isAnswering(ours))
    socketOf(theirs).resume()
    await until(() => isAnswering(ours) || ours.status !== 'open')
    expect(ours.status).to.equal('open')
  })

  it('ends a connection at once when the machine loses its address', async () => {
    const { ours } = await connected({ isWatched: false })
    liveness.hostChanged(new Set(['192.168.1.10']))
    expect(ours.status).to.equal('open')
    liveness.hostChanged(new Set(['127.0.0.1']))
    expect(ours.status).to.equal('aborted')
  })
})

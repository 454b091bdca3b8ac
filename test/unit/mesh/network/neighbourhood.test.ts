import { defaultLogger } from '@libp2p/logger'
import { expect } from 'chai'
import { EventEmitter } from 'node:events'
import { mock } from 'node:test'
import { DhtDiscovery } from '../../../../node/mesh/network/dht/dht-discovery.ts'

const PAUSE_MS = 500
const MINUTE_MS = 60_000
const DHT = '/kad'

describe('network: neighbours from the DHT', () => {
  let events: EventEmitter
  /** Peers, in the order in which they were asked. */
  let asked: string[]
  let answer: (signal: AbortSignal) => Promise<void>
  let isWanted: boolean
  let part: DhtDiscovery

  const identify = (connection: object, protocols = [DHT]) =>
    events.emit('peer:identify', { detail: { connection, protocols } })

  function arrive(remotePeer: string, protocols?: string[]): { status: string } {
    const connection = { remotePeer, status: 'open' }
    identify(connection, protocols)
    return connection
  }

  async function pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += PAUSE_MS) {
      mock.timers.tick(PAUSE_MS)
      await new Promise(setImmediate)
    }
  }

  beforeEach(async () => {
    mock.timers.enable({ apis: ['setTimeout'] })
    events = new EventEmitter()
    asked = []
    answer = async () => {}
    isWanted = true
    part = new DhtDiscovery({
      libp2p: { addEventListener: events.on.bind(events), removeEventListener: events.off.bind(events) } as never,
      logger: defaultLogger(),
      protocol: DHT,
      ask(peer, signal) {
        asked.push(String(peer))
        return answer(signal)
      },
      wanted: () => isWanted,
    })
    await part.start()
  })
  afterEach(async () => {
    await part.stop()
    mock.timers.reset()
  })

  it('asks one peer at a time, in the order in which they came', async () => {
    for (const peer of ['a', 'b', 'c']) arrive(peer)
    await pass(PAUSE_MS)
    expect(asked).to.deep.equal(['a'])
    await pass(2 * PAUSE_MS)
    expect(asked).to.deep.equal(['a', 'b', 'c'])
  })

  it('then asks all in turn, less and less often, down to once a minute', async () => {
    for (const peer of ['a', 'b']) arrive(peer)
    await pass(2 * PAUSE_MS + 1000 + 2000)
    expect(asked).to.deep.equal(['a', 'b', 'a', 'b'])
    await pass(2 * MINUTE_MS)
    asked = []
    await pass(3 * MINUTE_MS)
    expect(asked).to.have.lengthOf(3)
  })

  it('asks a new peer soon, however long the pause has become', async () => {
    arrive('a')
    await pass(2 * MINUTE_MS)
    arrive('b')
    await pass(PAUSE_MS)
    expect(asked.at(-1)).to.equal('b')
  })

  it('asks nobody while there are peers enough, and again when some are lost', async () => {
    isWanted = false
    arrive('a')
    await pass(2 * MINUTE_MS)
    expect(asked).to.deep.equal([])
    isWanted = true
    await pass(MINUTE_MS)
    expect(asked).to.deep.equal(['a'])
  })

  it('asks a peer once it answers the DHT, and not anew when it tells what else has changed', async () => {
    const connection = arrive('a', [])
    await pass(MINUTE_MS)
    expect(asked).to.deep.equal([])
    for (let times = 0; times < 2; times++) {
      identify(connection)
      await pass(PAUSE_MS)
    }
    expect(asked).to.deep.equal(['a'])
  })

  it('asks nobody who has left, for that would dial it', async () => {
    arrive('a')
    arrive('b').status = 'closed'
    await pass(MINUTE_MS)
    expect(new Set(asked)).to.deep.equal(new Set(['a']))
  })

  it('asks a new peer while another one connects again and again', async () => {
    arrive('honest')
    for (let times = 0; times < 3; times++) {
      const connection = arrive('restless')
      await pass(PAUSE_MS)
      connection.status = 'closed'
    }
    expect(asked).to.include('honest')
  })

  it('goes on when a peer does not answer', async () => {
    answer = () => Promise.reject(new Error('reset'))
    for (const peer of ['a', 'b']) arrive(peer)
    await pass(2 * PAUSE_MS)
    expect(asked).to.deep.equal(['a', 'b'])
  })

  it('does not put off its question while more and more peers come', () => {
    for (const peer of 'abcde') {
      arrive(peer)
      mock.timers.tick(PAUSE_MS / 5)
    }
    expect(asked).to.deep.equal(['a'])
  })

  it('takes its question back when it stops, and asks no more', async () => {
    const signals: AbortSignal[] = []
    const { promise, resolve } = Promise.withResolvers<void>()
    answer = (signal) => (signals.push(signal), promise)
    for (const peer of ['a', 'b']) arrive(peer)
    await pass(PAUSE_MS)
    await part.stop()
    resolve()
    arrive('c')
    await pass(2 * MINUTE_MS)
    expect(signals.map(({ aborted }) => aborted)).to.deep.equal([true])
  })
})

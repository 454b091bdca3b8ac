import { expect } from 'chai'
import { connect } from '../../../../../node/app/library/client-node.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { eventually } from '../../../../helpers/processes.ts'
import { startScene, TOKEN } from './scene.ts'

const failureOf = (promise) => promise.then(expect.fail, (error) => error)

describe('kairos-mesh/client', () => {
  let scene, mesh
  const until = (what, look) => eventually(what, () => look(scene.state))
  beforeEach(async () => {
    scene = await startScene()
    mesh = await connect({ path: scene.path, token: TOKEN })
  })
  afterEach(async () => {
    mesh.close()
    await scene.stop()
  })

  it('calls methods by their names, also over a WebSocket, and throws errors with their codes', async () => {
    const remote = await connect({ url: scene.url, token: `${TOKEN}\n` }) // as it is read from a file
    expect(await remote.kv.put({ keys: ['a'] })).to.deep.equal({ revision: 1 })
    expect(await remote.count({ to: 1000 })).to.have.length(1000)
    expect(await failureOf(remote.echo())).to.include({ code: 'E_PARAMETER' })
    expect(await failureOf(remote.call('nothing'))).to.include({ code: 'E_NO_ROUTE' })
    expect(await failureOf(remote.echo({ text: 'ü'.repeat(1_600_000) }))).to.include({ code: 'E_BODY_TOO_LARGE' })
    remote.close()
    expect(await failureOf(remote.echo({ text: '' }))).to.include({ code: 'E_ABORTED' })
    expect(await failureOf(connect({ url: scene.url, token: 'wrong' }))).to.include({ code: 'E_UNAUTHORIZED' })
  })

  inFull.it('resumes a watch without losing or repeating a change, even before the first one', async () => {
    const changes = mesh.kv.watch()[Symbol.asyncIterator]()
    await until('it watches', ({ watchers }) => watchers === 1)
    await mesh.echo({ text: '' })
    const keys = []
    for (const written of [['a', 'b'], ['c']]) {
      scene.cutSockets()
      scene.put(...written)
      for (const _ of written) keys.push((await changes.next()).value.key)
    }
    expect(keys).to.deep.equal(['a', 'b', 'c'])
    const pending = failureOf(changes.next())
    await changes.return()
    await pending
    await until('the watcher has gone', ({ watchers }) => watchers === 0)
  })

  it('repeats a read after a lost connection, but never a write', async () => {
    const [read, write] = [mesh.slowRead(), failureOf(mesh.slowWrite())]
    await until('both wait', ({ waiting }) => waiting === 2)
    scene.cutSockets()
    expect(await write).to.include({ code: 'E_OUTCOME_UNKNOWN' })
    await until('the read is repeated', ({ slowCalls }) => slowCalls === 3)
    scene.release()
    await read
    expect(scene.state.slowCalls).to.equal(3)
  })

  it('holds a stream back while the program does not read, and fails a list that was cut', async () => {
    const rows = mesh.count({ to: 100_000 })
    await rows[Symbol.asyncIterator]().next()
    await mesh.echo({ text: '' })
    expect(scene.state.produced).to.be.below(300)
    scene.cutSockets()
    expect(await failureOf(rows)).to.include({ code: 'E_NODE_UNREACHABLE' })
  })

  describe('with several addresses', () => {
    let other, both
    beforeEach(async () => {
      other = await startScene({ hasJournal: true })
      both = await connect({ url: [other.url, scene.url], token: TOKEN })
    })
    afterEach(async () => {
      both.close()
      await other.stop()
    })

    it('moves to the next node when one stops, and resumes a watch there', async () => {
      const changes = both.kv.watch()[Symbol.asyncIterator]()
      await eventually('it watches', () => other.state.watchers === 1)
      for (const node of [scene, other]) node.put('a')
      expect((await changes.next()).value.key).to.equal('a')
      await other.stop()
      scene.put('b')
      expect((await changes.next()).value.key).to.equal('b')
      expect(await both.kv.put({ keys: ['c'] })).to.deep.equal({ revision: 3 })
    })

    it('does not resume the journal of one node in that of another', async () => {
      const rows = both.journal()[Symbol.asyncIterator]()
      await eventually('it follows', () => other.state.watchers === 1)
      other.put('b')
      await rows.next()
      await other.stop()
      const rest = failureOf(Array.fromAsync({ [Symbol.asyncIterator]: () => rows }))
      expect((await rest).message).to.equal('the node that streamed journal was lost')
    })

    it('sends a write that found no quorum to each other node once', async () => {
      other.state.hasQuorum = false
      expect(await both.kv.put({ keys: ['a'] })).to.deep.equal({ revision: 1 })
      scene.state.hasQuorum = false
      expect(await failureOf(both.kv.put({ keys: ['b'] }))).to.include({ code: 'E_NO_QUORUM' })
      expect([other.state.revision, scene.state.revision]).to.deep.equal([0, 1])
    })

    it('does not repeat a write that lost the quorum between its steps', async () => {
      expect(await failureOf(both.kv.putEach({ keys: ['a', 'b'] }))).to.include({ code: 'E_OUTCOME_UNKNOWN' })
      expect([other.state.revision, scene.state.revision]).to.deep.equal([1, 0])
    })

    it('lets an open write finish on a node that it leaves for lack of a quorum', async () => {
      const [write, read] = [both.slowWrite(), both.slowRead()]
      await eventually('both wait', () => other.state.waiting === 2)
      other.state.hasQuorum = false
      await Promise.all(['a', 'b', 'c'].map((key) => both.kv.put({ keys: [key] })))
      await until('the read has moved', ({ waiting }) => waiting === 1)
      for (const node of [other, scene]) node.release()
      await Promise.all([write, read])
      expect([scene.state.revision, scene.state.slowCalls]).to.deep.equal([3, 1])
    })

    it('skips a node that is down, and reports a wrong token or names every address', async () => {
      const url = [other.url, scene.url]
      await other.stop()
      const late = await connect({ url, token: TOKEN })
      expect(await late.echo({ text: 'a' })).to.deep.equal({ text: 'a' })
      late.close()
      expect(await failureOf(connect({ url, token: 'wrong' }))).to.include({ code: 'E_UNAUTHORIZED' })
      expect(await failureOf(connect({ url: [], token: TOKEN }))).to.include({ code: 'E_USAGE' })
      await scene.stop()
      const { message } = await failureOf(connect({ url, token: TOKEN }))
      for (const address of url) expect(message).to.include(new URL(address).host)
    })
  })

  it('cancels a call by its signal', async () => {
    const stop = new AbortController()
    const call = failureOf(mesh.slowRead({}, { signal: stop.signal }))
    await until('it waits', ({ waiting }) => waiting === 1)
    stop.abort('enough')
    expect(await call).to.equal('enough')
    await until('it has ended', ({ waiting }) => waiting === 0)
  })
})

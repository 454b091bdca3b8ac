import { expect } from 'chai'
import { separateWindow } from '../../../../../node/mesh/network/gossip/dormant-topics.ts'
import { ReplayWindow } from '../../../../../node/mesh/network/gossip/replay-window.ts'
import { shardTopics } from '../../../../../node/extras/state/topics/feature.ts'
import { publishLines } from '../../../../../node/extras/state/topics/lines.ts'
import { TopicMesh } from '../../../../../node/extras/state/topics/mesh.ts'
import { Subscribers } from '../../../../../node/extras/state/topics/subscribers.ts'
import { frameCodec, shardOf } from '../../../../../protocols/topics/index.ts'

const { signal } = new AbortController()
const next = async (batches) => (await batches[Symbol.asyncIterator]().next()).value
const SHARDS = shardTopics('mesh', 'home')
const LARGE = 'x'.repeat(65_536)

describe('topics', () => {
  it('match one word with * and the rest with >', async () => {
    const subscribers = new Subscribers(() => undefined)
    const expected = { a: ['a'], 'a.*': ['a.b'], 'a.>': ['a.b', 'a.b.c'], '*.b': ['a.b', 'x.b'], '*': ['a', 'ab'] }
    const streams = Object.keys(expected).map((pattern) => subscribers.add(pattern, signal))
    const limited = subscribers.add('>', signal, (subject) => subject.startsWith('x'))
    for (const subject of ['a', 'ab', 'a.b', 'a.b.c', 'x.b']) subscribers.deliver({ subject, data: '', from: '' })
    const got = await Promise.all([...streams, limited].map(next))
    expect(got.map((batch) => batch.map(({ subject }) => subject))).to.deep.equal([...Object.values(expected), ['x.b']])
    for (const pattern of ['', 'a..b', 'a.>.b', 'a*', 'a b', 'a.'])
      expect(() => subscribers.add(pattern, signal), pattern).to.throw('not a valid pattern')
  })

  it('name each refused line, publish all others in order, and fail at the end', async () => {
    const [published, notes] = [[], []]
    const publish = async (messages) => {
      if (messages.some(({ data }) => data === 'bad'))
        throw Object.assign(new Error('no'), { code: 'E_SCHEMA_MISMATCH' })
      published.push(...messages.map(({ data }) => data))
    }
    const input = ['1\nbad\n3\n4\n', LARGE, LARGE, LARGE, '\n6\nbad\n8']
    const error = await publishLines('a', input, { publish, note: (text) => notes.push(text) }).catch(
      (thrown) => thrown,
    )
    expect(published).to.eql(['1', '3', '4', '6', '8'])
    expect(notes.map((note) => note.split(' ')[1])).to.eql(['2', '5', '7'])
    expect(error.code).to.equal('E_SCHEMA_MISMATCH')
    expect(error.message).to.include('published 5 of 8 lines; lines 2, 5, 7 were refused')
  })

  it('reach a subscriber on each of 10,000 connections', async () => {
    const subscribers = new Subscribers(() => undefined)
    const streams = Array.from({ length: 10_000 }, () => subscribers.add('a', new AbortController().signal))
    subscribers.deliver({ subject: 'a', data: '', from: '' })
    expect((await Promise.all(streams.map(next))).flat()).to.have.length(10_000)
  })

  it('cut off a slow subscriber and keep a fast one', async () => {
    const subscribers = new Subscribers(() => undefined)
    const [slow, fast] = [0, 1].map(() => subscribers.add('a', signal)[Symbol.asyncIterator]())
    for (let n = 0; n < 70; n++) {
      subscribers.deliver({ subject: 'a', data: LARGE, from: '' })
      expect((await fast.next()).value).to.have.length(1)
    }
    expect(subscribers.count).to.equal(1)
    expect(await slow.next().catch(({ code }) => code)).to.equal('E_TOPIC_SLOW')
  })

  it('hold each author to one budget on all gossip topics, and ignore misplaced subjects', () => {
    const specs = new TopicMesh(undefined, SHARDS, (peer) => peer !== 'foreign').specs(() => undefined)
    const verdict = (author, subject, shard = 16 + shardOf(subject)) =>
      specs[shard].validate({ author, carrier: author, data: frameCodec.encode([[subject, LARGE]]) }).kind
    const flood = Array.from({ length: 200 }, (_, n) => verdict('loud', `word${n}`))
    expect(flood.filter((kind) => kind === 'accept').length).to.be.within(15, 100)
    expect(verdict('quiet', 'a')).to.equal('accept')
    for (const shard of [shardOf('a'), 16 + ((shardOf('a') + 1) % 16)])
      expect(verdict('quiet', 'a', shard)).to.equal('ignore')
    expect(verdict('foreign', 'a')).to.equal('ignore')
    expect(verdict('foreign', 'shared/a', shardOf('shared/a'))).to.equal('accept')
  })

  it('refuse a publisher for whom too much would be waiting', () => {
    const mesh = new TopicMesh({ pubsub: { getSubscribers: () => ['peer'] } }, SHARDS)
    expect(() => mesh.send(Array.from({ length: 40 }, () => ({ subject: 'a', data: LARGE }))))
      .to.throw()
      .with.property('code', 'E_TOPIC_BUDGET')
  })

  it('do not make a phase report that they overtake look like a replay', () => {
    const replay = new ReplayWindow()
    for (let n = 2n; n < 200n; n++) expect(separateWindow(replay, 3).accept('author', n)).to.equal(true)
    expect(replay.accept('author', 1n)).to.equal(true)
  })
})

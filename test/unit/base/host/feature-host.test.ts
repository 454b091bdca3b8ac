import { expect } from 'chai'
import { EventLog } from '../../../../node/base/host/events.ts'
import { FeatureHost } from '../../../../node/base/host/feature-host.ts'
import { Lifecycle } from '../../../../node/base/host/lifecycle.ts'
import { Scheduler } from '../../../../node/base/host/scheduler.ts'
import { ACCEPT } from '../../../../protocols/shared/verdict.ts'
import { until } from '../../../helpers/network/libp2p-pair.ts'

describe('the host of features', () => {
  const scheduler = new Scheduler({ debug: () => undefined })
  const node = { config: {}, scheduler, membership: { meshId: 'm', self: { role: 'light' } } }
  const feature = (name: string, running: object, declared = {}) => ({
    name,
    ...declared,
    service: async () => ({ create: () => running }),
  })
  let life: Lifecycle
  beforeEach(() => (life = new Lifecycle(() => undefined)))
  afterEach(() => life.stop())

  it('hands out a service, and says when the role does not run its feature', async () => {
    const [here, elsewhere] = [feature('a', { provides: 7 }), feature('b', { provides: 8 }, { roles: ['full'] })]
    const host = new FeatureHost([here, elsewhere], life)
    await host.start(node)
    expect(host.use(here)).to.equal(7)
    expect(() => host.use(elsewhere)).to.throw('a light node does not run b')
  })

  describe('with a feature that is loaded on demand', () => {
    const logging = { ...node, log: { forComponent: () => ({ error: () => undefined }) } }
    const onDemand = { paths: ['/a'] }

    it('starts it once, at its first use, and stops it in its place in the order', async () => {
      const seen: string[] = []
      const noted = (name) => ({
        provides: name,
        start: async () => seen.push(`+${name}`),
        stop: async () => seen.push(`-${name}`),
      })
      const lazy = feature('a', noted('a'), { onDemand })
      const host = new FeatureHost([lazy, feature('b', noted('b'))], life)
      await host.start(logging)
      expect(await Promise.all([host.load(lazy), host.load(lazy)])).to.deep.equal(['a', 'a'])
      await life.stop()
      expect(seen).to.deep.equal(['+b', '+a', '-b', '-a'])
    })

    it('starts it with the node if it has work', async () => {
      const lazy = feature('a', { provides: 1 }, { onDemand: { ...onDemand, isNeeded: () => true } })
      const host = new FeatureHost([lazy], life)
      await host.start(logging)
      expect(host.use(lazy)).to.equal(1)
    })

    it('keeps the node running when it fails to start later', async () => {
      const lazy = feature('a', { start: () => Promise.reject(new Error('no luck')) }, { onDemand })
      const host = new FeatureHost([lazy], life)
      await host.start(logging)
      expect(await host.load(lazy).catch(({ message }) => message)).to.equal('a did not start: no luck')
      expect(life.failure).to.equal(undefined)
    })
  })

  it('ignores gossip before its feature starts and after it stops', async () => {
    const gossip = [{ topic: 't/m', budget: { ratePerSecond: 1, burst: 2 }, validate: () => ACCEPT }]
    const host = new FeatureHost([feature('a', { gossip }, { gossip: (mesh: string) => [`t/${mesh}`] })], life)
    const [topic] = host.gossipTopics('light', 'm')
    expect(topic.validate({}).kind).to.equal('ignore')
    await host.start(node)
    expect([topic.validate({}).kind, topic.budget.burst]).to.deep.equal(['accept', 2])
    await life.stop()
    expect(topic.validate({}).kind).to.equal('ignore')
  })

  it('collects the DHT namespaces of all roles', async () => {
    const host = new FeatureHost([feature('a', {}, { roles: ['full'], dht: { a: async () => 'records' } })], life)
    expect(await host.dhtNamespaces()).to.deep.equal({ a: 'records' })
  })

  it('refuses topics and event types that are not declared', async () => {
    const host = new FeatureHost([feature('a', { answers: { weather: () => [] } })], life)
    const failure = await host.start(node).catch((error: Error) => error.message)
    expect(failure).to.include('a did not start: the topic weather is not declared')
    expect(() => new EventLog(0, { types: ['pin'] }).publish('pins', {})).to.throw('no feature declares')
  })

  it('schedules no task of a feature during whose start the node has stopped', async () => {
    const scheduled: unknown[] = []
    const running = { tasks: [{ name: 't', everyMs: 1, run() {} }], start: () => life.stop(new Error('disk failed')) }
    const watched = { ...node, scheduler: { schedule: (tasks) => scheduled.push(...tasks) } }
    const failure = await new FeatureHost([feature('a', running)], life).start(watched).catch(({ message }) => message)
    expect(failure).to.include('disk failed')
    expect(scheduled).to.deep.equal([])
  })

  it('repeats a task that failed, and lets its last run end before the feature stops', async () => {
    const steps: string[] = []
    const run = async (signal: AbortSignal) => {
      if (steps.push('run') === 1) throw new Error('once')
      await new Promise((resolve) => signal.addEventListener('abort', () => setImmediate(resolve)))
      steps.push('end')
    }
    const running = { tasks: [{ name: 't', everyMs: 1, run }], stop: async () => void steps.push('stop') }
    await new FeatureHost([feature('a', running)], life).start(node)
    await until(() => steps.length === 2)
    await life.stop()
    expect(steps).to.deep.equal(['run', 'run', 'end', 'stop'])
  })
})

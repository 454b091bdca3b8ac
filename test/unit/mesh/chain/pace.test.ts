import { expect } from 'chai'
import { ReportPool, type ComplexQ30, type MeshState } from '../../../../consensus/chain/index.ts'
import { moveJudge, NoiseMeter } from '../../../../consensus/chain/pace.ts'
import { ChainPace } from '../../../../node/mesh/chain/pace.ts'
import type { PaceMessage } from '../../../../protocols/pace/index.ts'
import { VirtualClock } from '../../consensus/bft/ports.ts'
import { TestMesh } from '../../consensus/chain/mesh.ts'

const PULSE_MS = 10_000
const hasMoved = (from, to, policy) => moveJudge(policy, Infinity)(from, to)
const QUIET = { epochMs: 1000, idleEpochMs: 300_000 }
const real = (size: number): ComplexQ30 => [Math.round(size * 2 ** 30), 0]
const withPolicy = (state: MeshState, policy: object): MeshState => ({
  ...state,
  policy: { ...state.policy, ...policy },
})

describe('the pace of a quiet chain', () => {
  function scene({ policy = QUIET, isIdle = true, pollMs = undefined as number | undefined } = {}) {
    const state = withPolicy(new TestMesh({ a: 1, b: 1, c: 1, d: 1 }, {}, 4).state, policy)
    const [self, ...others] = state.validators.map(({ key }) => key)
    const [clock, sent, behind] = [new VirtualClock(), [] as PaceMessage[], [] as number[]]
    const pace = new ChainPace({
      self: self!,
      clock,
      state: () => state,
      isIdle: () => isIdle,
      onWanted: () => undefined,
      onBehind: (height) => behind.push(height),
      pollMs,
    })
    let isListening = false
    pace.connect(
      (message) => sent.push(message),
      (isWanted) => (isListening = isWanted),
    )
    pace.enter()
    const heard = { pulses: 0 }
    async function pulses(count: number, beating: readonly Uint8Array[]): Promise<void> {
      for (let at = 0; at < count; at++) {
        await clock.pass(PULSE_MS)
        heard.pulses += Number(isListening)
        for (const key of isListening ? beating : []) pace.receive(key, { type: 'heartbeat', height: 0 })
      }
    }
    return { pace, heard, others, clock, sent, behind, pulses, wakes: () => sent.filter(({ type }) => type === 'wake') }
  }

  it('counts the heartbeats of a quorum as a sign of life, and asks for no epoch', async () => {
    const { pace, others, pulses, wakes } = scene()
    await pulses(20, others.slice(0, 2))
    expect([pace.silenceMs, pace.signEveryMs, wakes()]).to.deep.equal([0, PULSE_MS, []])
  })

  it('rests with a validator only while it and a quorum send heartbeats, and no epoch is awaited', async () => {
    const { pace, others, pulses } = scene()
    await pulses(2, others.slice(0, 2))
    expect(others.map((key) => pace.restsWith(key))).to.deep.equal([true, true, false])
    pace.wake()
    expect(pace.restsWith(others[0])).to.equal(false)

    const withheld = scene()
    await withheld.pulses(2, withheld.others.slice(0, 1))
    expect(withheld.pace.restsWith(withheld.others[0])).to.equal(false)
  })

  it('asks for two epochs after each leap of the date, even if the last ones have not caught up with it', async () => {
    const state = withPolicy(new TestMesh({ a: 1 }, {}, 4).state, QUIET)
    const clock = new VirtualClock()
    let [days, height] = [0, 0]
    new ChainPace({
      self: state.validators[0]!.key,
      clock,
      now: () => state.time + days * 86_400_000,
      state: () => ({ ...state, height }),
      isIdle: () => true,
      onWanted: (wanted) => (height = wanted),
      onBehind: () => undefined,
    }).enter()
    for (days of [1, 2]) {
      await clock.pass(5 * PULSE_MS)
      expect(height).to.equal(2 * days)
    }
  })

  it('is silent without a quorum of heartbeats, and then asks for an epoch', async () => {
    const { pace, others, pulses, wakes } = scene()
    await pulses(2, others.slice(0, 1))
    expect([pace.silenceMs, wakes()]).to.deep.equal([2 * PULSE_MS, [{ type: 'wake', height: 1 }]])
  })

  it('listens once a minute in low power, and counts the silence from then on', async () => {
    const { pace, heard, others, pulses, wakes } = scene({ isIdle: false, pollMs: 60_000 })
    await pulses(21, others)
    expect([heard.pulses, pace.silenceMs, pace.signEveryMs, wakes()]).to.deep.equal([3, 0, PULSE_MS, []])
    await pulses(13, [])
    expect(pace.silenceMs).to.equal(6.5 * PULSE_MS)
  })

  it('sends no heartbeat while this validator is deciding an epoch', async () => {
    const { sent, others, pulses } = scene({ isIdle: false })
    await pulses(3, others)
    expect(sent).to.deep.equal([])
  })

  it('asks for an epoch at each pulse while something waits', async () => {
    const { pace, others, pulses, wakes } = scene()
    const end = pace.wakeWhile(() => true)
    await pulses(2, others)
    end()
    await pulses(2, others)
    expect(wakes()).to.have.length(2)
  })

  it('forwards one wake-up a second for the same epoch, and nothing that is stale, far ahead or of a stranger', async () => {
    const { pace, others, clock, behind } = scene()
    const stranger = new Uint8Array(32)
    const areNews = (...heights: number[]) => heights.map((height) => pace.isNews(stranger, { type: 'wake', height }))
    expect(areNews(0, 1, 4, 5)).to.deep.equal([false, true, true, false])
    pace.receive(stranger, { type: 'wake', height: 1 })
    expect(areNews(1, 2)).to.deep.equal([false, true])
    await clock.pass(1000)
    expect(areNews(1)).to.deep.equal([true])
    expect(pace.isNews(stranger, { type: 'heartbeat', height: 0 })).to.equal(false)
    pace.receive(others[0]!, { type: 'heartbeat', height: 7 })
    expect(behind).to.deep.equal([7])
  })

  it('sends only wake-ups in a chain whose idle epochs come at every pulse', async () => {
    const { pace, sent, pulses } = scene({ policy: { epochMs: 1000, idleEpochMs: PULSE_MS } })
    pace.wake()
    await pulses(3, [])
    expect(sent).to.deep.equal([{ type: 'wake', height: 1 }])
  })

  it('takes a move of T for a change from 0.01 on, or when it crosses the lock threshold', () => {
    const { policy } = withPolicy(new TestMesh({ a: 1 }, {}, 4).state, QUIET)
    expect(hasMoved(real(0.5), real(0.509), policy)).to.equal(false)
    expect(hasMoved(real(0.5), real(0.511), policy)).to.equal(true)
    expect(hasMoved(real(0.974), real(0.975), policy)).to.equal(true)
    expect(hasMoved(real(0.5), real(0.501), { ...policy, idleEpochMs: PULSE_MS })).to.equal(true)
  })

  it('lets a common turn wait for a minute, but neither a change of size nor a site that slips', () => {
    const { policy } = withPolicy(new TestMesh({ a: 1 }, {}, 4).state, QUIET)
    const at = (angle: number, size = 0.99) => [Math.cos(angle), Math.sin(angle)].map((part) => part * size * 2 ** 30)
    const isNews = (restedMs: number, second: number[]): boolean => {
      const judge = moveJudge(policy, restedMs)
      return judge(at(0), at(0.6)) || judge(at(3), second)
    }
    expect(isNews(59_999, at(3.61))).to.equal(false)
    expect([isNews(60_000, at(3.6)), isNews(0, at(3.7)), isNews(0, at(3.6, 0.978))]).to.deep.equal([true, true, true])
  })

  it('lets the changes of a noisy site wait, but neither a leap nor the changes of a trend', () => {
    const { policy } = withPolicy(new TestMesh({ a: 1 }, {}, 4).state, QUIET)
    const [noisy, rising] = [new NoiseMeter(), new NoiseMeter()]
    for (let epoch = 0; epoch < 30; epoch++) {
      noisy.note({ t: real(0.1 + 0.1 * (epoch % 2)) }, policy, 1000 * epoch)
      rising.note({ t: real(0.03 * epoch) }, policy, 1000 * epoch)
    }
    const waits = (meter, from, to, restedMs) => meter.covers({ t: real(from) }, { t: real(to) }, policy, restedMs)
    expect([59_999, 60_000].map((ms) => waits(noisy, 0.1, 0.2, ms))).to.deep.equal([true, false])
    expect([PULSE_MS - 1, PULSE_MS].map((ms) => waits(noisy, 0.9, 0.99, ms))).to.deep.equal([true, false])
    expect([waits(noisy, 0.1, 0.7, 0), waits(rising, 0.1, 0.2, 0)]).to.deep.equal([false, false])
    noisy.note({ t: real(0.2) }, policy, 1_500_000)
    expect(waits(noisy, 0.1, 0.2, 0)).to.equal(false)
  })

  it('does not let the island of a noisy site wait, unless the site keeps losing its lock', () => {
    const { policy } = withPolicy(new TestMesh({ a: 1 }, {}, 4).state, QUIET)
    const site = (size: number) => ({ t: real(size), reference: 'mesh' })
    const meter = new NoiseMeter()
    let now = 0
    const epochs = (count: number, ...sizes: number[]): void => {
      for (let at = 0; at < count; at++) meter.note(site(sizes[at % sizes.length]), policy, (now += 1000))
    }
    const waits = (from: number, to: number) => meter.covers(site(from), site(to), policy, 0)
    epochs(30, 0.98, 0.999)
    expect(waits(0.999, 0.9)).to.equal(false)
    epochs(30, 0.2, 0.3)
    expect(waits(0.3, 0.2)).to.equal(false)
    epochs(1, 0.2)
    expect(waits(0.2, 0.3)).to.equal(true)
    epochs(21, 0.99, 0.9)
    expect(waits(0.99, 0.9)).to.equal(true)
  })

  it('begins an epoch for a summary only if a site has moved since the last counted one', () => {
    const isMovingAt = (size: number): boolean => {
      const mesh = new TestMesh({ a: 1 }, {}, 4)
      const summary = (t: ComplexQ30) =>
        mesh.summary('a', mesh.nodes, [mesh.report(mesh.nodes[0]!, t, undefined, 1, 5)])
      const pool = new ReportPool(mesh.state, mesh.ports.openReport)
      const counted = summary(real(0.5))
      pool.put(counted)
      mesh.advance({ holds: () => [counted] })
      mesh.advance()
      pool.enter(withPolicy(mesh.state, QUIET), [counted])
      expect(pool.put(summary(real(size)))).to.equal(undefined)
      return pool.isMoving
    }
    expect([0.505, 0.52].map(isMovingAt)).to.deep.equal([false, true])
  })
})

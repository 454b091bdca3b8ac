import { expect } from 'chai'
import * as fc from 'fast-check'
import { COMMAND, encodeCommand } from '../../../../node/sensing/signals/inputs/pmu/frames.ts'
import { PmuSession } from '../../../../node/sensing/signals/inputs/pmu/session.ts'
import { changedSettings, checkSettings } from '../../../../node/sensing/signals/settings.ts'
import { IS_SAMPLE, rounds } from '../../../helpers/seeds.ts'
import { makeConfiguration, makeData, makeFrame, STATION } from '../../../helpers/sensing/pmu.ts'
import { virtualSite } from '../../../helpers/sensing/signal-sites.ts'

const NOW = 1_800_000_000
const SOUTH = { ...STATION, name: 'South', id: 12, format: 15, channels: ['VA'] }

function open(stations = [STATION], settings = {}, rate = 50): PmuSession {
  const session = new PmuSession({ name: 'grid', ...settings })
  expect([...session.receive(makeConfiguration(stations, rate)).commands]).to.deep.equal([COMMAND.start])
  return session
}
const readRms = ({ batch }): number[] => batch.magnitudes.map((peak) => Math.round(peak / Math.SQRT2))

describe('a stream of IEEE C37.118.2', () => {
  it('gives the time, the phase and the amplitude in each of the 16 formats, from any station', () => {
    for (let format = 0; format < 16; format++) {
      const stations = [
        { ...SOUTH, format: 15 - format },
        { ...STATION, format },
      ]
      const received = open(stations, { station: 'north' }).receive(makeData(stations, NOW + 0.005, { angle: -2 }))
      expect(received.batch.times).to.deep.equal([NOW + 0.005])
      expect(received.batch.values[0]).to.be.closeTo(-2 + Math.PI / 2, 2e-4)
      expect(readRms(received)).to.deep.equal([200])
      const absent = open(stations).receive(makeData(stations, NOW, { magnitude: NaN }))
      expect([absent.batch.values, absent.problems]).to.deep.equal([[], ['the PMU marks a phasor as absent']])
    }
  })

  it('chooses by name or number, and refuses what the signal cannot use', () => {
    const both = [SOUTH, STATION]
    expect(open(both, { station: '11', channel: '3' }).choice.source).to.include({ series: 'North', field: 'VB' })
    expect(() => open(both, { station: 'West' }))
      .to.throw('no station West')
      .with.property('hint')
      .include('12 South, 11 North')
    expect(() => open(both, { channel: 'VB' })).to.throw('no channel VB')
    expect(() => open([{ ...STATION, channels: ['IA'] }])).to.throw('sends no voltage')
    expect(() => open(both, { rhythmHz: 60 })).to.throw('a grid of 50 Hz')
    for (const rate of [1, -20]) expect(() => open(both, {}, rate)).to.throw('fewer than 10 frames')
  })

  it('leaves out frames whose flags forbid their use, and says why', () => {
    for (const [flags, cause] of [
      [{ status: 0x4000 }, 'error'],
      [{ status: 0x8000 }, 'test mode'],
      [{ status: 0x1000 }, 'times of arrival'],
      [{ clockCode: 15 }, 'clock has failed'],
    ]) {
      const { batch, problems } = open().receive(makeData([STATION], NOW, flags))
      expect(batch.values).to.deep.equal([])
      expect(problems[0]).to.include(cause)
    }
    expect(readRms(open().receive(makeData([STATION], NOW, { status: 0x0881, clockCode: 4 })))).to.deep.equal([200])
    const unlocked = makeData([STATION], NOW, { clockCode: 15 })
    expect(readRms(open([STATION], { times: 'host' }).receive(unlocked))).to.deep.equal([200])
  })

  it('says how far a wrong clock is off, and fits its times to the arrivals with --times count', () => {
    function hear(times: 'utc' | 'count', offS: number) {
      checkSettings({ name: 'grid', pmu: 'tcp://pmu', rhythmHz: 50, times })
      const { signal, clock } = virtualSite('north', { rhythmHz: 50, phases: true, times })
      for (let k = 0; k < 70; k++) {
        const sinceS = [0, 1, 2, 3, 4].map((frame) => (5 * k + frame) / 50)
        clock.time = sinceS[4]!
        signal.take({ values: sinceS.map((t) => 2 * Math.PI * 49.8 * t), times: sinceS.map((t) => NOW + offS + t) })
      }
      return { problem: signal.input.problem, slot: signal.series.newest }
    }
    expect(hear('utc', 37).problem).to.include('37.0 s ahead of this node')
    for (const offS of [37, -86_400]) {
      const { problem, slot } = hear('count', offS)
      expect([problem, slot.number - NOW]).to.eql([null, 5])
      expect(slot.track.offset).to.be.closeTo(-0.2, 1e-3)
    }
  })

  it('claims no UTC for a free clock, and keeps neither its phases nor those of a dead line', () => {
    function hear(flags: object) {
      const [session, kept] = [open(), []]
      const { signal, clock } = virtualSite('north', { rhythmHz: 50, phases: true, times: 'utc' })
      signal.readingWriter = { addStamped: (time) => kept.push(time) }
      clock.time = 4
      for (let k = 0; k < 200; k++) signal.take(session.receive(makeData([STATION], NOW + k / 50, flags)).batch)
      const { boundMs, track } = signal.series.newest
      return { kept: kept.length, boundMs, ...track }
    }
    expect(hear({})).to.include({ kept: 200, boundMs: 0, clock: 'utc' })
    for (const flags of [{ status: 0x2000 }, { status: 7 << 6 }, { clockCode: 8 }])
      expect(hear(flags)).to.include({ kept: 0, boundMs: 10, clock: 'host' })
    expect(hear({ magnitude: 0 })).to.include({ kept: 0, state: 'no-signal' })
  })

  it('loses no frame to the notice of a change, and reads none with an outdated configuration', () => {
    const [session, changed] = [open(), [{ ...STATION, format: 1, channels: ['VB', 'IA', 'VA'] }]]
    session.receive(makeData([STATION], NOW - 1))
    const notice = session.receive(makeData([STATION], NOW, { status: 0x0400 }))
    expect([...notice.commands, ...readRms(notice)]).to.deep.equal([COMMAND.sendConfiguration])
    expect(readRms(session.receive(makeConfiguration()))).to.deep.equal([200])
    const change = session.receive(makeData(changed, NOW + 0.02))
    expect([...change.commands, ...readRms(change)]).to.deep.equal([COMMAND.sendConfiguration])
    const after = session.receive(Buffer.concat([makeConfiguration(changed), makeData(changed, NOW + 0.04)]))
    expect(readRms(after)).to.deep.equal([300])
  })

  it('holds a bounded number of frames for a configuration that is late', () => {
    const session = open()
    session.receive(makeData([STATION], NOW - 1))
    session.receive(Buffer.concat(Array(1000).fill(makeData([STATION], NOW, { status: 0x0400 }))))
    expect(readRms(session.receive(makeConfiguration()))).to.have.length(240)
  })

  it('does not move to another station of a concentrator when its own is gone', () => {
    expect(() => open([STATION, SOUTH]).receive(makeConfiguration([SOUTH]))).to.throw('no station North')
  })

  it('reads a PMU whose notice of a change never ends', () => {
    const frames = [0, 1, 2].map((second) => makeData([STATION], NOW + second, { status: 0x0400 }))
    expect(readRms(open().receive(Buffer.concat(frames)))).to.have.length(3)
  })

  it('moves neither to another channel nor to another lone station', () => {
    for (const channels of [['V1', 'V2'], ['VB']])
      expect(() => open().receive(makeConfiguration([{ ...STATION, channels }]))).to.throw(
        'no longer sends the channel VA',
      )
    expect(() => open().receive(makeConfiguration([SOUTH]))).to.throw('no station North')
  })

  it('keeps to its station when a concentrator adds another before it', () => {
    const session = open()
    session.receive(makeConfiguration([SOUTH, STATION]))
    expect(session.choice.station.name).to.equal('North')
  })

  it('reads on after damage, however the stream is cut', () => {
    const good = makeData([STATION], NOW)
    const others = [good.with(20, 99), Buffer.from('noise'), makeFrame(1, Buffer.from('hello')), encodeCommand(7, 2, 0)]
    const stream = Buffer.concat([good, ...others, good])
    for (let length = 1; length <= stream.length; length++) {
      const [session, found] = [open(), []]
      for (let at = 0; at < stream.length; at += length) found.push(session.receive(stream.subarray(at, at + length)))
      expect(found.flatMap(readRms)).to.deep.equal([200, 200])
      expect(found.flatMap(({ problems }) => problems)).to.include('a frame has a wrong checksum')
    }
  })

  it('gives finite readings or a coded refusal for mutated frames, also with a right checksum', async () => {
    const stations = [SOUTH, STATION]
    const mutated = fc
      .tuple(
        fc.constantFrom(makeConfiguration(stations), makeData(stations, NOW)),
        fc.array(fc.tuple(fc.oneof(fc.nat(48), fc.nat(900)), fc.nat(255)), { maxLength: 4 }),
        fc.option(fc.nat(2000), { freq: 2 }),
        fc.nat(3),
      )
      .map(([frame, edits, length, mending]) => {
        const bytes = Buffer.from(frame)
        for (const [at, byte] of edits) bytes[at % bytes.length] = byte
        const cut = bytes.subarray(0, length ?? undefined)
        return mending === 0 ? cut : makeFrame(frame[1] >> 4, cut.subarray(14, -2), NOW)
      })
    const seen = { readings: 0, refusals: 0 }
    const property = fc.property(fc.array(fc.oneof(mutated, mutated, fc.uint8Array())), (chunks) => {
      const session = open(stations)
      try {
        for (const chunk of chunks) {
          const { values, times, magnitudes } = session.receive(chunk).batch
          expect([...values, ...times, ...magnitudes].every(Number.isFinite)).to.equal(true)
          seen.readings += values.length
        }
      } catch (error) {
        if (error.code !== 'E_INVALID_INPUT') throw error
        seen.refusals += 1
      }
    })
    await fc.assert(property, { numRuns: rounds(500) })
    expect(Math.min(seen.readings, seen.refusals)).to.be.above(IS_SAMPLE ? 5 : 50)
  })

  it('refuses settings that do not fit a PMU, and drops its own with the input', () => {
    const good = { name: 'grid', pmu: 'tcp://[::1]', rhythmHz: 60, station: 'North', times: 'utc', rateHz: 30 }
    checkSettings(good)
    for (const pmu of ['udp://pmu:4713', 'pmu:4712', 'tcp://a:b@pmu', 'tcp://pmu:99999', 'tcp://pmu/7', 'tcp://:1'])
      expect(() => checkSettings({ ...good, pmu })).to.throw('address of the PMU')
    expect(() => checkSettings({ ...good, field: 'v' })).to.throw('--field does not apply')
    expect(() => checkSettings({ ...good, rhythmHz: 1 })).to.throw('50 or 60 Hz')
    expect(() => checkSettings({ name: 'x', push: true, level: true, pmuId: 0 })).to.throw('--pmu-id applies only')
    expect(changedSettings(good, { name: 'grid', push: true })).to.not.have.any.keys('pmu', 'station')
  })
})

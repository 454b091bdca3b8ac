import { expect } from 'chai'
import { BeatClock, measurementIn } from '../../../../../node/extras/app/page/browser/rooms/practice/beats.ts'
import { momentOf, type Breath } from '../../../../../node/extras/app/page/browser/rooms/practice/breath.ts'
import { cuesBetween } from '../../../../../node/extras/app/page/browser/rooms/practice/cues.ts'
import { inStep } from '../../../../../node/extras/app/page/browser/rooms/practice/in-step.ts'
import { LEAST_BREATHS, Listening } from '../../../../../node/extras/app/page/browser/rooms/practice/listening.ts'
import { intervalsOf, MAX_BYTES } from '../../../../../node/extras/app/page/browser/rooms/practice/recording.ts'
import { pacedBreath } from '../../../../../node/records/glyphs/breath.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const CYCLE_S = 10

describe('practice: the pacer', () => {
  const breath: Breath = [4, 7, 8, 0]

  it('is where the time says, in each part of the breath', () => {
    const at = (seconds: number) => {
      const { word, fill, left, count } = momentOf(breath, seconds)
      return [word, Number(fill.toFixed(3)), left, count]
    }
    expect(at(0)).to.deep.equal(['Breathe in', 0, 4, 0])
    expect(at(2)).to.deep.equal(['Breathe in', 0.5, 2, 0])
    expect(at(4)).to.deep.equal(['Hold', 1, 7, 0])
    expect(at(15)).to.deep.equal(['Breathe out', 0.5, 4, 0])
    expect(at(1900 + 18.9)).to.deep.equal(['Breathe out', 0, 1, 100])
  })

  it('has one cue at the start of each part, however the time is divided', () => {
    const cues = Array.from({ length: 80 }, (_, k) => cuesBetween(breath, 250, 250 + 500 * k, 750 + 500 * k)).flat()
    expect(cues.map(({ atMs }) => atMs - 250)).to.deep.equal([4000, 11_000, 19_000, 23_000, 30_000, 38_000])
    expect(cues.map(({ part }) => part)).to.deep.equal([1, 2, 0, 1, 2, 0])
  })

  it('never jumps', () => {
    const fills = Array.from({ length: 2000 }, (_, k) => momentOf([2.5, 0, 3.1, 0.4], k / 100).fill)
    expect(Math.max(...fills.slice(1).map((fill, k) => Math.abs(fill - fills[k]!)))).to.be.below(0.01)
  })

  it('follows no rhythm that would flicker', () => {
    expect(pacedBreath([0.01, 0, 0.01, 0])).to.deep.equal([5, 0, 5, 0])
    expect(pacedBreath([2, 0, 4, 0])).to.deep.equal([2, 0, 4, 0])
  })
})

describe('practice: a person that is heard', () => {
  /** A pulse of 70 beats a minute that rises and falls with this period. */
  function heart(period: number, breaths = LEAST_BREATHS + 2): Listening {
    const listening = new Listening(CYCLE_S)
    for (let time = 0; time < breaths * CYCLE_S;) {
      const interval = 857 + 60 * Math.cos((2 * Math.PI * time) / period + 1)
      listening.beat((time += interval / 1000), interval)
    }
    return listening
  }

  it('is coherent when the pulse follows the pacer, and not when it follows something else', () => {
    const follows = heart(CYCLE_S)
    expect(follows.missing).to.equal(0)
    expect(follows.coherence).to.be.above(0.95)
    expect(follows.falseAlarm).to.be.below(1e-5)
    expect(heart(CYCLE_S * 0.8).coherence).to.be.below(0.1)
  })

  it('grows while too few breaths were heard, and says how many are missing', () => {
    const early = heart(CYCLE_S, 10)
    expect(early.missing).to.be.within(LEAST_BREATHS - 10, LEAST_BREATHS - 8)
    expect(early.coherence).to.be.below(0.3)
  })

  it('leaves out beats that came early or were missed', () => {
    const [clean, disturbed] = [new Listening(CYCLE_S), new Listening(CYCLE_S)]
    for (let time = 0, k = 0; time < 250; k++) {
      const interval = 857 + 60 * Math.cos((2 * Math.PI * time) / CYCLE_S)
      time += interval / 1000
      clean.beat(time, interval)
      disturbed.beat(time, k % 15 === 14 ? interval * 2 : interval)
    }
    expect(disturbed.coherence).to.be.closeTo(clean.coherence, 0.02)
  })

  /** Five minutes of intervals that swing around their mean with each breath. */
  function swinging(meanMs: number, swingMs: number, cycle: number): number[] {
    const intervals: number[] = []
    for (let time = 0; time < 300; time += intervals.at(-1)! / 1000)
      intervals.push(meanMs + swingMs * Math.cos((2 * Math.PI * time) / cycle))
    return intervals
  }
  const deep = [750, 857, 1000, 1200].flatMap((mean) =>
    [200, 250].flatMap((swing) => [5, 8, 10, 12].map((cycle) => [mean, swing, cycle] as const)),
  )

  inFull.it('keeps every beat of strong, regular breathing', () => {
    for (const [mean, swing, cycle] of deep) {
      const [listening, intervals] = [new Listening(cycle), swinging(mean, swing, cycle)]
      listening.beats(intervals)
      const kept = listening.recent.map(({ interval }) => interval)
      expect(kept, `${mean} ± ${swing} in ${cycle} s`).to.deep.equal(intervals.slice(-kept.length))
      expect(listening.coherence).to.be.above(0.95)
    }
  })

  it('drops missed and extra beats during strong breathing', () => {
    // With ±250 ms in 5 s, half of a long interval can pass for the next short one.
    for (const [mean, swing, cycle] of deep.filter(([, swing, cycle]) => swing === 200 || cycle > 5)) {
      const [listening, intervals] = [new Listening(cycle), swinging(mean, swing, cycle)]
      const heard = intervals.flatMap((one, k) => {
        if (k % 37 === 10) return [one / 2, one / 2]
        return k % 37 === 28 ? [] : [k % 37 === 29 ? one + intervals[k - 1]! : one]
      })
      listening.beats(heard)
      const name = `${mean} ± ${swing} in ${cycle} s`
      expect(
        listening.recent.filter(({ interval }) => !intervals.includes(interval)),
        name,
      ).to.deep.equal([])
      expect(listening.coherence, name).to.be.above(0.9)
    }
  })

  it('scores strong breathing highly, and tells it from a tiny swing by its amplitude', () => {
    for (const swing of [2, 100, 150, 200]) {
      const [listening, intervals] = [new Listening(CYCLE_S), swinging(900, swing, CYCLE_S)]
      listening.beats(
        intervals.flatMap((one, k) => (k % 23 === 7 ? [] : [k % 23 === 8 ? one + intervals[k - 1]! : one])),
      )
      expect(listening.coherence, `± ${swing}`).to.be.above(0.95)
      expect(listening.swingMs).to.be.closeTo(swing, swing / 10)
    }
  })

  it('is in step with those who follow the same rhythm at the same time', () => {
    const person = (lagS: number, period = CYCLE_S, seconds = 80) => {
      const listening = new Listening(CYCLE_S)
      for (let time = 0; time < seconds;) {
        const interval = 900 + 80 * Math.cos((2 * Math.PI * (time + 0.9 - lagS)) / period)
        listening.beat((time += interval / 1000), interval)
      }
      return listening
    }
    const tapping = new Listening(CYCLE_S)
    for (let k = 0; k < 8; k++) tapping.tap(k * CYCLE_S + 0.8)
    const counted = (...people: Listening[]) => {
      const { together, of } = inStep(
        people.flatMap((one) => one.phasorAt(100) ?? []),
        CYCLE_S,
      )
      return `${together} of ${of}`
    }
    expect(counted(person(0), person(1), person(0, 4.3))).to.equal('2 of 3')
    expect(counted(person(4.6), person(5.4), person(0))).to.equal('2 of 3')
    expect(counted(person(0), person(5))).to.equal('0 of 2')
    expect(counted(person(1.5), tapping)).to.equal('2 of 2')
    expect(counted(person(0), person(0), person(0, CYCLE_S, 20)), 'one has just begun').to.equal('2 of 2')
    expect(counted(person(0), person(0), person(0, CYCLE_S, 65)), 'one has stopped').to.equal('2 of 3')
    expect(inStep([{ re: 1, im: 0, cycleS: 8 }], CYCLE_S).of).to.equal(0)
  })

  it('goes on in a recording where an interval is missing', () => {
    const listening = new Listening(CYCLE_S)
    expect(listening.beats([800, NaN, ...Array<number>(60).fill(800)])).to.be.closeTo(49.6, 1e-9)
    expect(listening.heard).to.have.length(4)
  })

  it('is coherent when breaths begin with the pacer; a held key is one breath', () => {
    const [steady, double, held] = [1, 2, 100].map((perBreath) => {
      const listening = new Listening(CYCLE_S)
      for (let k = 0; k < perBreath * LEAST_BREATHS; k++) listening.tap(1 + (k * CYCLE_S) / perBreath)
      return listening
    })
    expect(steady!.coherence).to.be.closeTo(1, 1e-9)
    expect(double!.coherence).to.be.below(0.01)
    expect(held!.heard.length).to.be.at.most(2 * LEAST_BREATHS)
    const burst = new Listening(CYCLE_S)
    for (let k = 0; k < 100; k++) burst.tap(k / 100)
    expect(burst.heard).to.have.length(1)
  })
})

describe('practice: heart beats of a strap', () => {
  const measurement = (...bytes: number[]) => measurementIn(new DataView(Uint8Array.from(bytes).buffer))

  it('are read from a measurement, whichever fields it has', () => {
    expect(measurement(0x10, 60, 0, 4).intervals).to.deep.equal([1000])
    expect(measurement(0x19, 60, 0, 9, 9, 0, 4, 0, 2).intervals).to.deep.equal([1000, 500])
    for (const none of [[], [0x00, 60], [0x10, 60], [0x10, 60, 1]])
      expect(measurement(...none).intervals).to.deep.equal([])
  })

  it('are missed where the strap feels no skin, if it can tell', () => {
    const isLoose = [0x00, 0x02, 0x04, 0x06].map((flags) => measurement(flags, 0).isLoose)
    expect(isLoose).to.deep.equal([false, false, true, false])
  })

  it('come at the pace of the heart, however late they are told; after a loss the clock is set anew', () => {
    const clock = new BeatClock()
    expect(clock.take(5000, [800]).map(({ at }) => at)).to.deep.equal([5000])
    expect(clock.take(7100, [900, 1000]).map(({ at }) => at)).to.deep.equal([5900, 6900])
    expect(clock.take(20_000, [700]).map(({ at }) => at)).to.deep.equal([20_000])
  })
})

describe('practice: a recording of heart beats', () => {
  const read = (text: string) => intervalsOf(Buffer.from(text))
  const beats = [812, 790, 845, 801]

  it('is read however programs write it', () => {
    const seconds = beats.map((beat) => beat / 1000)
    const forms: Record<string, string> = {
      lines: beats.join('\n'),
      'a header and Windows': `nni_ms\r\n${beats.join('\r\n')}\r\n`,
      'old Macs': beats.join('\r'),
      comments: `# Polar H10\n\n${beats.join('\n')}`,
      seconds: seconds.join('\n'),
      'decimal commas': seconds.join('\n').replaceAll('.', ','),
      'a column beside times': `time,RR\n${beats.map((beat, k) => `${k + 300},${beat}`).join('\n')}`,
      'semicolons, quotes, other columns': `"Phone time";"RR-interval [ms]"\n${beats.map((beat) => `"12:00:01";"${beat}"`).join('\n')}`,
      'a column of the pulse': beats.map((beat) => `${Math.round(60_000 / beat)}\t${beat}`).join('\n'),
    }
    for (const [form, text] of Object.entries(forms)) expect(read(text).map(Math.round), form).to.deep.equal(beats)
    expect(intervalsOf(Buffer.from(`\ufeff${beats.join('\n')}`, 'utf16le'))).to.deep.equal(beats)
  })

  it('may be the times of the beats, and have gaps', () => {
    expect(read('10.0\n10.8\n11.6\n12.5').map(Math.round)).to.deep.equal([800, 800, 900])
    expect(read('RR\n800\nNaN\n810')).to.deep.equal([800, NaN, 810])
  })

  it('is refused with the cause', () => {
    const refusals: [string, RegExp][] = [
      ['', /no numbers/],
      ['hello\nworld', /no numbers/],
      ['60\n61\n59\n60', /No column holds intervals/],
      ['RR\n800\nlate\n810', /^Line 3: “late” is no number/],
      ['800 900\n810 905\n790 890', /Several columns/],
      ['PK\u0003\u0004\u0000', /not a text file/],
      ['1'.repeat(MAX_BYTES + 1), /larger than 16 MB/],
    ]
    for (const [text, cause] of refusals) expect(() => read(text), text.slice(0, 20)).to.throw(cause)
  })
})

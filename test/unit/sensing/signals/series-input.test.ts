import { expect } from 'chai'
import { ReadingWriter } from '../../../../node/sensing/signals/keep.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'
import { receive } from '../../../../node/sensing/signals/payload.ts'
import { parseLines } from '../../../../node/sensing/signals/selection.ts'

const NOW_S = 1.8e9

function seriesSignal(given: object = {}) {
  const settings = { name: 'home', series: true, level: true, keepS: 60, ...given }
  const meshTime = { now: () => 1000 * NOW_S, boundMs: () => 0, fromHost: (ms) => ms }
  const signal = new NamedSignal(settings, { meshTime, now: () => 0, onSlot() {} })
  const kept: string[] = []
  const recorder = {
    admit: (series) => (series.includes('extra') ? 'there are too many series' : undefined),
    add: (timeUs, value, isUntimed, series) =>
      kept.push(`${series} ${value}${isUntimed ? '' : ` ${timeUs / 1e6 - NOW_S}`}`),
  }
  signal.readingWriter = new ReadingWriter(recorder, settings)
  return { signal, kept }
}

describe('the input of a signal with many series', () => {
  it('keeps each numeric field of each line apart, and a refused field costs only itself', () => {
    const { signal, kept } = seriesSignal({ push: true })
    const text = `m,room=a c=1,note="x",rh=nan,extra=1,on=t ${NOW_S - 5}\njunk\nm,field=b c=2\nm c=3 5`
    const parsed = parseLines(text, { admit: signal.readingWriter.admit }, 's')
    signal.take(parsed)
    expect(kept).to.deep.equal([
      'field=c,measurement=m,room=a 1 -5',
      'field=on,measurement=m,room=a 1 -5',
      'field=c,measurement=m,tag_field=b 2',
    ])
    expect(parsed.bad).to.equal(4)
  })

  it('keeps each number of each topic apart', () => {
    const { signal, kept } = seriesSignal()
    receive(signal, '{"name":"plug","a":{"c":1,"rh":nan},"w":[2,null],"on":"OFF","a.c":9,"extra":1}', undefined, 'x')
    for (const message of ['21.5', 'Online', '{"a":', `[${Array(100).fill(1)}]`])
      receive(signal, message, undefined, 'y')
    expect(kept).to.deep.equal([
      'field=a.c,topic=x 1',
      'field=w.0,topic=x 2',
      'field=on,topic=x 0',
      'field=value,topic=y 21.5',
    ])
    expect(signal.input).to.include({ readings: 4, bad: 5, skipped: 1 })
  })

  it('takes the time from its field, and refuses a message without a believable one', () => {
    const { signal, kept } = seriesSignal({ timeField: 't' })
    receive(
      signal,
      JSON.stringify([{ t: NOW_S - 2, c: 1 }, { t: NOW_S - 1, c: 2 }, { t: 3, c: 3 }, { c: 4 }]),
      undefined,
      'x',
    )
    expect([kept, signal.input.bad]).to.deep.equal([['field=c,topic=x 1 -2', 'field=c,topic=x 2 -1'], 2])
  })
})

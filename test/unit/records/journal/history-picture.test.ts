import { expect } from 'chai'
import { historyPicture } from '../../../../node/records/journal/cli/history-picture.ts'

const HOUR = 3_600_000
const FROM = Date.UTC(2026, 2, 1, 22)

describe('the picture of a history', () => {
  const rowAt = (hour: number, collapsed = 0) => {
    const [from, to] = [FROM + hour * HOUR, FROM + (hour + 1) * HOUR - 10_000]
    const times = { from: new Date(from).toISOString(), to: new Date(to).toISOString() }
    const values = { t: [0.7, 0] as [number, number], mean: 0.5, min: 0.25, max: 0.75, nEff: 20, falseAlarm: 0.01 }
    return { ...times, count: 360, ...values, collapsed }
  }
  const range = { name: 'one', from: FROM, to: FROM + 8 * HOUR, points: 8 }
  const valuesOf = (svg: string, expression: RegExp): string[] =>
    [...svg.matchAll(expression)].map(([, found]) => found!)

  it('has a line for each time without a silence, marks of phase lock, and an axis of round hours', () => {
    const svg = historyPicture([rowAt(0), rowAt(1, 1), rowAt(2, 0.5), rowAt(6), rowAt(7)], range)
    const lines = valuesOf(svg, /<polyline [^>]*points="([^"]*)"/g)
    expect(lines.map((line) => line.split(' ').length)).to.deep.equal([3, 2])
    expect(valuesOf(svg, /opacity="([^"]*)"/g)).to.deep.equal(['1', '0.5'])
    const labels = valuesOf(svg, /<text class="middle"[^>]*>([^<]*)/g)
    expect(labels).to.deep.equal(['22:00', '23:00', '2026-03-02', '01:00', '02:00', '03:00', '04:00', '05:00', '06:00'])
  })

  it('plots T_sync, and not its square', () => {
    const svg = historyPicture([{ ...rowAt(0), mean: 0.25 }], range)
    const [y] = valuesOf(svg, /<polyline [^>]*points="[\d.]+,([\d.]+)"/g)
    expect(svg)
      .to.include(`y="${Number(y) + 4}">0.5<`)
      .and.not.match(/\|T\||phase-locked/)
  })

  it('of years has months on its axis, and a name stays text', () => {
    const svg = historyPicture([rowAt(0)], { ...range, name: '<b>"', to: Date.UTC(2028, 1, 1) })
    expect(valuesOf(svg, /<text class="middle"[^>]*>([^<]*)/g).slice(0, 2)).to.deep.equal(['2026-04', '2026-07'])
    expect(svg).not.to.include('<b>')
  })
})

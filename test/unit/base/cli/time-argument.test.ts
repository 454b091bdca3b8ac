import { expect } from 'chai'
import { readTime, timeArgument, zonedTimeArgument } from '../../../../node/base/cli/time-argument.ts'
import { Zone } from '../../../../node/base/host/time-zone.ts'

const NOON = Date.UTC(2026, 2, 1, 12)

describe('a time on the command line', () => {
  const { TZ } = process.env
  before(() => void (process.env['TZ'] = 'America/Chicago'))
  after(() => void (TZ === undefined ? delete process.env['TZ'] : (process.env['TZ'] = TZ)))

  it('is in UTC unless it names a zone, wherever the machine is', () => {
    for (const clock of ['T12:00', ' 12:00:00', 'T12:00Z', 'T13:00+01:00', ' 13:00 CET', ' 13:00:00,0 +0100 CET'])
      expect(timeArgument(`2026-03-01${clock}`), clock).to.equal(NOON)
    expect(timeArgument('2026-03-01')).to.equal(Date.UTC(2026, 2, 1))
    expect(timeArgument('2026-03-01T12:00:00.123')).to.equal(NOON + 123)
  })

  it('follows a given zone, and is refused if it occurs twice there', () => {
    const zone = new Zone('Europe/Berlin')
    expect([readTime('2026-03-01 13:00', zone), readTime('2026-03-01T12:00Z', zone)]).to.deep.equal([NOON, NOON])
    expect(readTime('2026-03-01', zone)).to.equal(Date.UTC(2026, 1, 28, 23))
    expect(() => readTime('2026-10-25 02:30', zone)).to.throw('occurs twice')
  })

  it('is refused if it does not exist or has several meanings', () => {
    for (const text of ['2026-02-30', '2026-03-01T25:00', '2026-03-01 12:00 IST', '2026-03-01 1:00 PM', 'soon'])
      expect(() => timeArgument(text), text).to.throw('Give a time')
  })

  it('needs a zone where it decides what is erased', () => {
    expect(() => zonedTimeArgument('2026-03-01 12:00')).to.throw('names no zone')
    expect(zonedTimeArgument('2026-03-01T13:00+01:00')).to.equal(NOON)
  })
})

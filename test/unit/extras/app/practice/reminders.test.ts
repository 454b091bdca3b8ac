import { expect } from 'chai'
import { ReminderStore } from '../../../../../node/extras/app/practice/reminders/reminder-store.ts'
import { calendarOf } from '../../../../../node/extras/app/practice/reminders/calendar.ts'
import { DAYS, nextDue, zoneCalled } from '../../../../../node/extras/app/practice/reminders/schedule.ts'

const signal = new AbortController().signal
const WISH = { glyph: 'Box', cid: 'cid', at: '21:30', days: [...DAYS], zone: 'Europe/Berlin', channel: 'phone' }

describe('the time of a reminder', () => {
  function times(zone: string, at: string, after: string, days = DAYS): string[] {
    let dueMs = Date.parse(`${after}Z`)
    return [1, 2, 3].map(() => new Date((dueMs = nextDue({ zone, at, days }, dueMs).dueMs)).toISOString().slice(5, 16))
  }

  it('keeps its time of day when the clocks change', () => {
    expect(times('Europe/Berlin', '21:30', '2026-03-27T21:00')).to.deep.equal([
      '03-28T20:30',
      '03-29T19:30',
      '03-30T19:30',
    ])
  })

  it('moves past a skipped hour, and is due once in a repeated hour', () => {
    expect(times('America/New_York', '02:30', '2026-03-07T00:00')).to.deep.equal([
      '03-07T07:30',
      '03-08T07:30',
      '03-09T06:30',
    ])
    expect(times('America/New_York', '01:30', '2026-10-31T00:00')).to.deep.equal([
      '10-31T05:30',
      '11-01T05:30',
      '11-02T06:30',
    ])
    expect(times('Australia/Lord_Howe', '02:15', '2026-10-02T00:00')).to.deep.equal([
      '10-02T15:45',
      '10-03T15:45',
      '10-04T15:15',
    ])
    expect(times('America/Nuuk', '23:30', '2026-03-29T01:10')[0]).to.equal('03-29T01:30')
  })

  it('counts the days of the week in its own zone', () => {
    expect(times('Pacific/Kiritimati', '07:00', '2026-06-01T00:00', ['mon', 'sun'])).to.deep.equal([
      '06-06T17:00',
      '06-07T17:00',
      '06-13T17:00',
    ])
    expect(times('Asia/Kathmandu', '00:00', '2026-06-01T00:00')[0]).to.equal('06-01T18:15')
    expect(times('UTC', '00:00', '2026-06-01T00:00')[0]).to.equal('06-02T00:00')
  })

  it('needs a zone with a name', () => {
    expect(['europe/berlin', 'Mars/Olympus', '+01:00', ''].map(zoneCalled)).to.deep.equal([
      'Europe/Berlin',
      undefined,
      undefined,
      undefined,
    ])
  })
})

describe('the reminders of a node', () => {
  let disk: Map<string, Uint8Array>
  let [announced, sent]: string[][] = []
  let [now, isChannelUp] = [0, true]

  /** Starts the node anew at this time, and lets it look twice. */
  async function restarted(time: string): Promise<ReminderStore> {
    now = Date.parse(`2026-01-${time}Z`)
    const reminderStore = new ReminderStore({
      store: {
        entries: () => disk,
        put: async (key, value) => disk.set(key, value),
        del: async (key) => disk.delete(key),
      },
      now: () => now,
      announce: ({ due }) => announced.push(due.slice(8, 16)),
      send: async (_, { due }) => (isChannelUp ? sent.push(due.slice(8, 16)) : Promise.reject(new Error('it is full'))),
    })
    await reminderStore.open()
    await Promise.all([reminderStore.giveDue(signal), reminderStore.giveDue(signal)])
    return reminderStore
  }

  beforeEach(async () => {
    ;[disk, announced, sent, isChannelUp] = [new Map(), [], [], true]
    await (await restarted('01T20:40')).add(WISH, signal)
  })

  it('are given once, also across restarts and when the clock is set back', async () => {
    for (const time of ['01T20:41', '02T20:29', '02T20:30', '02T20:31', '02T20:29', '02T20:32']) await restarted(time)
    expect([announced, sent]).to.deep.equal([['02T20:30'], ['02T20:30']])
  })

  it('are caught up within an hour, and skipped after that', async () => {
    await restarted('05T21:29')
    const reminderStore = await restarted('06T21:31')
    expect(announced).to.deep.equal(['05T20:30'])
    expect(reminderStore.list()[0].next).to.equal('2026-01-07T20:30:00.000Z')
  })

  it('go on after a clock that ran far ahead is corrected', async () => {
    for (const time of ['30T20:30', '02T20:30', '02T20:31']) await restarted(time)
    expect(announced).to.deep.equal(['30T20:30', '02T20:30'])
  })

  it('wait for a channel that does not take them, and say why', async () => {
    isChannelUp = false
    expect((await restarted('02T20:30')).list()[0].problem).to.equal('it is full')
    isChannelUp = true
    expect((await restarted('02T20:35')).list()[0].problem).to.equal(null)
    expect([announced, sent]).to.deep.equal([['02T20:30'], ['02T20:30']])
  })

  it('are not doubled by the same wish, stay removed, and are limited in number', async () => {
    const reminderStore = await restarted('02T10:00')
    const { id } = await reminderStore.add({ ...WISH, channel: null }, signal)
    expect(reminderStore.list().map(({ channel }) => channel)).to.deep.equal([null])
    await reminderStore.remove(id, signal)
    expect((await restarted('02T20:30')).list()).to.deep.equal([])
    const adding = Array.from({ length: 65 }, (_, at) => reminderStore.add({ ...WISH, glyph: `${at}` }, signal))
    expect((await Promise.allSettled(adding)).filter(({ status }) => status === 'rejected')).to.have.length(1)
  })

  it('become a calendar with the changes of their zone, and with escaped and folded text', () => {
    const reminder = { ...WISH, id: 'a', glyph: `a,b;c\\${'ü'.repeat(90)}`, days: ['mon', 'thu'] }
    const text = calendarOf([reminder], Date.parse('2026-01-02T00:00Z'))
    expect(Math.max(...text.split('\r\n').map((line) => Buffer.byteLength(line)))).to.be.at.most(75)
    expect(text.replaceAll('\r\n ', '').replaceAll('\r\n', ' '))
      .to.include('BEGIN:DAYLIGHT DTSTART:20260329T020000 TZOFFSETFROM:+0100 TZOFFSETTO:+0200')
      .and.include('BEGIN:STANDARD DTSTART:20261025T030000 TZOFFSETFROM:+0200 TZOFFSETTO:+0100')
      .and.include('DTSTART;TZID=Europe/Berlin:20260105T213000')
      .and.include(`RRULE:FREQ=WEEKLY;BYDAY=MO,TH SUMMARY:Practice: a\\,b\\;c\\\\${'ü'.repeat(90)} `)
  })
})

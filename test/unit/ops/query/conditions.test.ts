import { expect } from 'chai'
import { doctorRows } from '../../../../node/ops/query/answers.ts'
import { matchesPattern, parseConditions, parseOrder } from '../../../../node/ops/query/conditions.ts'
import { present } from '../../../../node/ops/query/present.ts'
import { answerSelection, selectAt, selectionIn, selectRows } from '../../../../node/ops/query/select.ts'
import { QuerySums } from '../../../../node/ops/query/sums.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { inFull } from '../../../helpers/in-full.ts'

describe('query: conditions', () => {
  const hosts = [
    { name: 'web-10', data: { version: '0.10.0', uptimeSeconds: 90, disk: { freeBytes: 2 ** 30, usedPercent: 95 } } },
    { name: 'web-2', data: { version: '0.9.0', uptimeSeconds: 9e4, disk: { freeBytes: 2 ** 40, usedPercent: 5 } } },
    { name: 'odd', data: { disk: 'none' } },
  ]
  const meeting = (...where: string[]) => hosts.filter(parseConditions('host', where)).map(({ name }) => name)

  it('compare sizes, shares, times, versions and text', () => {
    const cases = {
      'free<10GiB': ['web-10'],
      'disk.freeBytes = 1GiB': ['web-10'],
      'DISK>=95%': ['web-10'],
      'disk<=5': ['web-2'],
      'uptime>1d': ['web-2'],
      'version<0.10.0': ['web-2'],
      'version!=0.9.0': ['web-10', 'odd'],
      'free=-': ['odd'],
      'node=web-?|odd': ['web-2', 'odd'],
      'free=1.0 TiB': ['web-2'],
      'node="odd"': ['odd'],
      'node~WEB': ['web-10', 'web-2'],
      'node!~web': ['odd'],
      'node=web*,disk>50': ['web-10'],
    }
    for (const [where, names] of Object.entries(cases)) expect(meeting(where), where).to.eql(names)
  })

  it('are refused if they cannot be understood, with the fields of the topic', () => {
    for (const where of ['free', '=1', 'free<', 'free=>1', 'free<much', 'constructor=1', 'load>0 and disk>1'])
      expect(() => meeting(where), where).to.throw(CodedError)
    expect(() => meeting('colour=red'))
      .to.throw('has no field "colour"')
      .with.property('hint')
      .that.includes('node, disk, free')
  })

  it('compare times as times, and refuse a value of another kind', () => {
    const row = { name: 'one', data: { copies: [{ since: '2026-03-01T12:00:30.000Z' }], load: { oneMinute: 2 } } }
    for (const where of [
      '>2026-03-01',
      '=2026-03-01',
      '>2026-03-01T12:00Z',
      '<2026-03-01 12:01',
      '>2026-03-01T13:00+02',
    ])
      expect(parseConditions('pins', [`since${where}`])(row), where).to.equal(true)
    expect(() => parseConditions('pins', ['since>1h'])(row)).to.throw('cannot be compared with "1h"')
    expect(() => parseConditions('host', ['load>high'])(row)).to.throw('cannot be compared with "high"')
  })

  it('take back what commands print', () => {
    const since = new Date(Date.now() - 7_230_000).toISOString()
    const pin = { cid: 'bafkreifzjut3te7nhyekk', copies: [{ status: 'pin_error', since, proven: null }] }
    const cases = [
      [
        'doctor',
        { verdict: 'bad', ok: false, message: 'it failed' },
        'verdict=BAD;verdict=bad,warn;ok=False;message~failed|missing;message~^it.*ed$',
      ],
      ['pins', pin, `status=PIN_ERROR;status=*error;proven=never;cid=bafkreifzjut3t;since=2h ago;since<1h ago`],
      ['pins', pin, `since<=${since.slice(0, 10)};since=${since};since=${since.slice(0, 16)}Z`],
      [
        'status',
        { uptimeSeconds: 273_700, coherence: { collapsed: false } },
        'uptime=3d 4h;state=No Lock;node=one,two;uptime>1d,uptime<4d',
      ],
    ] as const
    for (const [topic, data, all] of cases)
      for (const where of all.split(';'))
        expect(parseConditions(topic, [where])({ name: 'one', data }), where).to.equal(true)
  })

  it('are refused if they can never match, with the legal values', () => {
    const hints = {
      'pins status=error': 'pin_error',
      'pins status~fail': 'pin_error',
      'pins since=yesterday': '2026-03-01',
      'doctor verdict=bad|warning': 'ok, note, warn, bad',
      'doctor verdict>warn': 'ok, note, warn, bad',
      'doctor verdict=bad,verdict=warn': 'alternatives',
      'status ready=maybe': 'yes, no',
      'status state=locked': 'phase-locked, no lock',
      'status peers=none': 'a number',
      'status peers>5,peers<2': 'all conditions',
    }
    for (const [line, hint] of Object.entries(hints)) {
      const [topic, where] = line.split(' ')
      expect(() => parseConditions(topic, [where]), line)
        .to.throw(CodedError)
        .with.property('hint')
        .that.includes(hint)
    }
  })

  it('order rows by value, with missing values last', () => {
    const by = (field: string) => hosts.toSorted(parseOrder('host', [field])).map(({ name }) => name)
    expect(by('free')).to.eql(['web-10', 'web-2', 'odd'])
    expect(by('-free')).to.eql(['web-2', 'web-10', 'odd'])
    expect(by('node')).to.eql(['odd', 'web-2', 'web-10'])
  })

  inFull.it('are not used to sort more than fits into memory', async () => {
    const row = { peerId: 'p', name: 'one', data: { padding: 'x'.repeat(65_000) } }
    async function* rows() {
      for (let count = 0; count < 2000; count++) yield row
    }
    const sorted = Array.fromAsync(present('host', { sort: ['free'] }, rows))
    expect(await sorted.then(() => 'sorted').catch(({ code }) => code)).to.equal('E_QUERY_TOO_LONG')
  })

  it('match a pattern with many stars without trying every split', () => {
    expect(matchesPattern('a'.repeat(5000), `${'*a'.repeat(99)}b`)).to.equal(false)
    expect(matchesPattern('a.b', 'a.*b*')).to.equal(true)
  })
})

describe('query: a filter over many pages', () => {
  const pins = Array.from({ length: 25_000 }, (_, at) => ({
    cid: `c${at}`,
    copies: [{ status: at % 6000 === 5999 ? 'pin_error' : 'pinned' }],
  }))
  async function* plain({ what, params: { after = 'at 0', limit } }: any) {
    if (what !== 'pins') throw new CodedError('E_QUERY_UNKNOWN', 'unknown')
    const start = Number(after.slice(3))
    yield* pins.slice(start, start + limit)
    if (start + limit < pins.length) yield { next: `at ${start + limit}` }
  }
  let travelled = 0
  async function* current({ params }: any) {
    for await (const row of answerSelection({ membership: { self: {} } } as never, plain, selectionIn(params))) {
      travelled++
      yield row
    }
  }
  const failed = (source: any, params = {}, more = {}): Promise<any[]> =>
    Array.fromAsync(selectAt(source, 'one', { what: 'pins', params, where: ['status=pin_error'], ...more }))

  for (const [title, source] of Object.entries({ applies: current, 'does not know': plain }))
    inFull.it(`goes on until its page is full, at a node that ${title} the conditions`, async () => {
      const first = await failed(source, { limit: 3 })
      expect(first.map(({ cid }) => cid)).to.eql(['c5999', 'c11999', 'c17999', undefined])
      expect(await failed(source, { after: first[3].next })).to.eql([pins[23_999]])
      expect(await failed(source, {}, { where: [], allRows: true })).to.have.length(pins.length)
    })

  it('sends only the matches and a cursor for every ten pages', async () => {
    travelled = 0
    expect(await failed(current)).to.have.length(4)
    expect(travelled).to.equal(4 + 2)
  })

  it('leaves only the labels to a node that does not know a condition', async () => {
    async function* limited({ params }: any) {
      if (params.where0 !== undefined) throw new CodedError('E_QUERY_UNKNOWN', 'unknown')
      if (params.label0 === 'region=eu') yield* pins.slice(5998, 6001)
    }
    expect(await failed(limited, {}, { where: ['status=PIN_ERROR'], labels: ['region=eu'] })).to.eql([pins[5999]])
  })

  it('continues a topic whose pages have no mark', async () => {
    const names = Array.from({ length: 2000 }, (_, at) => ({ name: `n${1000 + at}` }))
    async function* source({ params: { after = '', limit } }: any) {
      yield* names.filter(({ name }) => name > after).slice(0, limit)
    }
    const rows = selectRows(source, 'one', { what: 'names', params: { limit: 1 }, where: ['name=n25*'] })
    expect(await Array.fromAsync(rows)).to.eql([{ name: 'n2500' }, { next: 'n2500' }])
  })

  it('applies the cap of a topic without pages to the matches', async () => {
    const witnesses = Array.from({ length: 200 }, (_, at) => ({ name: `w${at}` }))
    async function* source({ params: { uncapped } }: any) {
      yield* witnesses.slice(0, uncapped ? Infinity : 64)
    }
    const found = (where: string) =>
      Array.fromAsync(selectRows(source, 'one', { what: 'witnesses', params: {}, where: [where] }))
    expect(await found('witness=w199')).to.eql([{ name: 'w199' }])
    expect(await found('witness=w*')).to.have.length(64)
  })

  it('gives up on a peer that repeats its page', async () => {
    async function* stuck() {
      yield { next: 'same' }
    }
    expect(await failed(stuck).catch(({ code }) => code)).to.equal('E_QUERY_PROTOCOL')
  })
})

describe('query: sums and findings', () => {
  it('names a bad state that every node has, and says when rows are left out', () => {
    const sums = new QuerySums('pins')
    for (const data of [{ copies: [{ status: 'pin_error' }] }, { copies: [{ status: 'pin_error' }] }, { next: 'x' }])
      sums.add({ peerId: 'p', name: 'one', data })
    expect(sums.text(80)).to.include('status pin_error: one (2 rows)\npartial: one may have more rows')
    expect(sums.document()).to.include({ isPartial: true })
  })

  it('tells another operator only which kind of check failed', () => {
    const findings = [
      { check: 'store', ok: false, message: '/srv/secret is not writable', remedy: 'chmod /srv/secret' },
      { check: 'channel secret', ok: true, message: 'https://secret.example fails', remedy: 'mend it' },
      { check: 'mount /srv/secret', ok: false, message: 'gone' },
    ]
    const rows = doctorRows(findings, false)
    expect(JSON.stringify(rows)).not.to.include('secret')
    expect(rows.map(({ verdict, check }: any) => `${verdict} ${check}`)).to.eql([
      'bad store',
      'bad mount',
      'warn channel',
    ])
  })
})

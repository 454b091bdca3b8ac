import { expect } from 'chai'
import { valueJudge } from '../../../../consensus/chain/pace.ts'
import { sealSummary, summarise, summaryCodec } from '../../../../consensus/chain/summaries/summary.ts'
import { describeReport } from '../../../../node/mesh/chain/reports/verdict-rows.ts'
import { chainFacts, listSiteFacts } from '../../../../node/extras/ops/watch/chain-facts.ts'
import { SiteEvents } from '../../../../node/sensing/coherence/site-events.ts'
import { encodeReport, envelopeCodec, type PhaseReport } from '../../../../protocols/phase/codec.ts'
import { CID } from 'multiformats/cid'
import { inFull } from '../../../helpers/in-full.ts'

const ONE = 2 ** 30
const MESH = CID.parse('bafyreibktxmqsilj77dmhxsyuwoipknvlebezzrgwysixtpkpa3qyj2vtq').bytes
const REPORT: Required<PhaseReport> = {
  mesh: MESH,
  author: new Uint8Array(32).fill(1),
  epoch: 7,
  seq: 3,
  time: 9000,
  periodMs: 1000,
  emissary: [ONE / 2, 0],
  master: [ONE / 4, 0],
  sync: [0, 0],
  nEffMilli: 20_000,
  collapsed: { emissary: false, master: false, sync: false },
  alignment: { magnitude: 1, argument: 1 },
  heads: [Uint8Array.of(1)],
  omega: 314.159265359,
  reference: 'mesh',
  isWarming: true,
  frequency: { offsetPpb: 1000, toMs: 8000, spanMs: 4000 },
  slip: 'faster',
  event: { startMs: 1, endMs: 5, voltageLostMs: 2, untrackedMs: 3, lowestPpb: -9000, highestPpb: 9000, ratePpb: 7000 },
}

describe('the row of a verified report', () => {
  /** Yields the value once for each of its leaves, with that leaf changed. */
  function* vary(value: unknown, path: string): Generator<[string, unknown]> {
    if (value instanceof Uint8Array) yield [path, value.map((byte) => byte + 1)]
    else if (typeof value !== 'object')
      yield [path, typeof value === 'number' ? value + 1000 : typeof value === 'string' ? 'other' : !value]
    else
      for (const [key, part] of Object.entries(value!))
        for (const [leaf, other] of vary(part, `${path}.${key}`))
          yield [leaf, Object.assign(structuredClone(value!), { [key]: other })]
  }

  it('shows every field that the site has signed', () => {
    const hidden = [...vary(REPORT, '')].filter(
      ([, other]) => JSON.stringify(describeReport(other as PhaseReport)) === JSON.stringify(describeReport(REPORT)),
    )
    // The verifier shows these as the mesh, the name and the T of the row.
    expect(new Set(hidden.map(([path]) => path.split('.')[1]))).to.eql(new Set(['mesh', 'author', 'sync']))
  })

  it('has no event in hertz that JSON cannot hold, whatever ω the site names', () => {
    expect(describeReport({ ...REPORT, omega: Number.MAX_VALUE })).to.not.have.property('event')
  })
})

describe('the list of the events of single sites', () => {
  const LOST = { startMs: 1000, voltageLostMs: 1000 }

  /** Each epoch is a list of the events of three sites of one cell. */
  async function follow(
    epochs: (object | undefined)[][],
    { isReachable = true, isSummarised = true, omega = REPORT.omega } = {},
  ) {
    const stored = new Map<string, Uint8Array>()
    const store = {
      entries: () => [...stored].toReversed(),
      batch: async (writes) => writes.map(({ key, value }) => (value ? stored.set(key, value) : stored.delete(key))),
    }
    let [listener, reports, asked] = [undefined, [], 0]
    const node = {
      chain: { startHeight: 0, state: {}, onFinal: (one) => (listener = one) },
      store: () => store,
      membership: { self: { cell: 'a' }, recall: () => undefined },
      network: { isLarge: false },
    }
    async function find(_, author: Uint8Array) {
      asked += 1
      if (!isReachable) throw new Error('away')
      return { report: reports.find((one) => one.author[0] === author[0]).bytes }
    }
    const list = new SiteEvents(node as never, { find } as never, () => 'mains')
    for (const [at, events] of epochs.entries()) {
      reports = events.map((event, site) => {
        const { event: _, ...calm } = { ...REPORT, omega, author: new Uint8Array(32).fill(site + 1) }
        const report = { ...calm, ...(event && { event }) } as PhaseReport
        const bytes = envelopeCodec.encode({ b: encodeReport(report), s: new Uint8Array(64) })
        return { ...report, t: report.sync, bytes, isCollapsed: false, isLight: false }
      })
      const roster = { keys: new Set(['1', '2', '3']), root: new Uint8Array(32) }
      const seal = () => sealSummary(summaryCodec.encode(summarise({ mesh: MESH, cell: 'a', roster }, reports)), [])
      const header = { mesh: MESH, height: at + 1, time: 1000 * at, reference: { used: 'mesh' }, decision: {} }
      listener({ block: { header, reports: isSummarised ? [seal()] : reports.map(({ bytes }) => bytes) } })
      await list.settle()
    }
    return { listed: await Array.fromAsync(list.list()), present: list.present, asked }
  }

  for (const isSummarised of [true, false])
    it(`gives each event to its author, with one epoch, ${isSummarised ? 'behind a summary' : 'from listed reports'}`, async () => {
      const [other, ended] = [
        { startMs: 500, lowestPpb: -9e6 },
        { ...LOST, endMs: 9000 },
      ]
      const epochs = [{ 2: LOST }, { 2: LOST }, { 0: other, 2: LOST }, { 0: other, 2: ended }, { 0: other }]
      const { listed, present } = await follow(
        epochs.map((events) => [0, 1, 2].map((site) => events[site])),
        { isSummarised },
      )
      expect(listed.map(({ height, event }) => [height, event.lowestHz, event.endMs])).to.eql([
        [3, 49.55, undefined],
        [4, undefined, 9000],
      ])
      expect(present.map(({ site }) => site)).to.eql([listed[0]!.site])
      expect(listed[0]!.site!.peerId).to.not.equal(listed[1]!.site!.peerId)
    })

  it('names the cell if the reports cannot be fetched, and alerts unless the mesh has agreed', async () => {
    const { listed, present, asked } = await follow([[undefined, LOST, undefined]], { isReachable: false })
    expect([listed.length, listed[0]!.site, asked]).to.eql([1, undefined, 1])
    expect(listSiteFacts(present, [], 0)[0]!.text).to.include('a site of the cell a says that it lost its voltage')
    expect(listSiteFacts(present, [{ id: 'voltage' }] as never, 0)).to.eql([])
  })

  it('leaves out the event of a site whose ω is beyond any rhythm', async () => {
    const options = { isSummarised: false, omega: Number.MAX_VALUE }
    expect(await follow([[{ startMs: 500, lowestPpb: -9e6 }]], options)).to.deep.include({ listed: [], present: [] })
  })

  inFull.it('keeps the newest 10,000', async () => {
    const epochs = Array.from({ length: 3335 }, (_, at) => [0, 1, 2].map(() => ({ startMs: 10_000 * at })))
    const { listed } = await follow(epochs, { isSummarised: false })
    expect([listed.length, listed[0]!.number]).to.eql([10_000, 10_005])
  })
})

describe('a rhythm that is not the mains', () => {
  const makeValue = (hz: number, nominalHz: number, t = 0.99) => ({
    t: [t * ONE, 0] as const,
    reference: 'mesh' as const,
    omega: 2 * Math.PI * nominalHz,
    frequency: { offsetPpb: 1e9 * (hz / nominalHz - 1), toMs: 1, spanMs: 1 },
  })

  it('wakes the chain only for its lock or for a new pace, unless the policy names a band', () => {
    const wakes = (to: object, more = {}) =>
      valueJudge(
        { collapseThreshold: 0.95 * ONE, ...more } as never,
        'mesh',
        () => false,
      )(makeValue(2.1, 1), to as never)
    const steady = [makeValue(2.2, 1), { ...makeValue(2.1, 1), frequency: undefined }]
    expect([...steady, makeValue(2.1, 1, 0), makeValue(1.2, 1)].map((to) => wakes(to))).to.eql([
      false,
      false,
      true,
      true,
    ])
    expect(wakes(steady[0]!, { frequencyBandPpm: 1000 })).to.equal(true)
  })

  it('raises no alert about a band', () => {
    const count = (nominalHz: number): number =>
      chainFacts({ height: 1, frequency: { hz: 1.05 * nominalHz, nominalHz } } as never, {}).length
    expect([1, 12, 440, 16.7, 50, 60].map(count)).to.eql([0, 0, 0, 1, 1, 1])
  })
})

import { expect } from 'chai'
import { SummaryExchange, type SummaryExchangeInit } from '../../../../node/sensing/coherence/summaries/exchange.ts'
import type { PhaseReport } from '../../../../protocols/phase/index.ts'

describe('a light site in a mesh with summaries', () => {
  const author = new Uint8Array(32)

  async function startSite() {
    const state = { height: 7, policy: { summaries: true, epochMs: 1000 }, operators: [], motions: [] }
    const needs: (() => boolean)[] = []
    const listeners: ((final: unknown, state: unknown) => void)[] = []
    const network = { isLarge: false, setLarge: (cell: unknown) => void (network.isLarge = cell !== undefined) }
    const fetched: number[] = []
    const chain = {
      state,
      pace: { wakeWhile: (isWaiting: () => boolean) => needs.push(isWaiting) },
      directSummaries: { listen: () => undefined },
      onFinal: (listener: (typeof listeners)[number]) => listeners.push(listener),
      async wholeEpoch(height: number) {
        fetched.push(height)
        return { block: { reports: [] } }
      },
    }
    const node = {
      chain,
      network,
      membership: { meshId: 'mesh', self: { role: 'light', cell: 'hall' }, members: () => [] },
      config: { phase: { light_site: true } },
      privateKey: { publicKey: { raw: author } },
    }
    const exchange = new SummaryExchange({
      node,
      pool: { summaries: { fresh: () => [] } },
    } as unknown as SummaryExchangeInit)
    await exchange.start()
    function thinEpoch(): void {
      state.height++
      const block = { reports: [], header: { decision: { reportingWeight: 1 } } }
      for (const listener of listeners) listener({ block }, state)
    }
    return { exchange, network, fetched, thinEpoch, isWaiting: () => needs.some((need) => need()) }
  }

  it('asks a quiet chain for one epoch after its start and for that of its first report, and for no later one', async () => {
    const { exchange, thinEpoch, isWaiting } = await startSite()
    const report = (epoch: number) => exchange.report(new Uint8Array(), { author, epoch } as PhaseReport)
    expect(isWaiting()).to.equal(true)
    thinEpoch()
    expect(isWaiting()).to.equal(false)
    report(9)
    expect(isWaiting()).to.equal(true)
    thinEpoch()
    report(10)
    expect(isWaiting()).to.equal(false)
  })

  it('does not take its mesh for large because an epoch came without summaries', async () => {
    const { network, fetched, thinEpoch } = await startSite()
    thinEpoch()
    await new Promise(setImmediate)
    expect([fetched, network.isLarge]).to.deep.equal([[8], false])
  })
})

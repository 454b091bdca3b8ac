import { expect } from 'chai'
import { OwnReports } from '../../../../node/sensing/coherence/reports/own-reports.ts'

const POLICY = { summaries: true, epochMs: 1000, idleEpochMs: 300_000, collapseThreshold: 0.95 * 2 ** 30 }

/** A full node whose disk keeps only synced writes. */
class Site {
  now = 0
  t = [2 ** 30, 0]
  syncs = 0
  readonly #disk = new Map<string, Uint8Array>()
  #own!: OwnReports

  async start(openEpoch: number): Promise<this> {
    const put = async (key: string, value: Uint8Array, { sync = true } = {}) => {
      if (sync) this.#disk.set(key, value)
      this.syncs += Number(sync)
    }
    this.#own = new OwnReports({
      store: { get: async (key) => this.#disk.get(key), put },
      byEpoch: true,
      reference: () => 'oscillator',
      now: () => this.now,
      policy: () => POLICY as never,
      present: () => ({ t: this.t }) as never,
      make: (stamp) => ({ ...stamp, time: this.now, periodMs: 1000, sync: this.t }) as never,
      sign: async (report) => Buffer.from(JSON.stringify(report)),
      open: (bytes) => JSON.parse(String(bytes)),
    })
    await this.#own.open(openEpoch)
    return this
  }

  async report(epoch: number) {
    return (await this.#own.of(epoch)).report
  }

  /** @returns for how many seconds the report of epoch 1 is repeated */
  async repeats(): Promise<number> {
    while ((await this.report(1)).epoch === 1 && this.now < 1e6) this.now += 1000
    return this.now / 1000 - 1
  }
}

describe('the reports of a site', () => {
  it('repeats the report of a steady signal for an idle epoch and two minutes', async () => {
    expect(await (await new Site().start(1)).repeats()).to.equal(420)
  })

  it('withdraws a report soon after the signal has changed, and then tells its present T', async () => {
    const site = await new Site().start(1)
    await site.report(1)
    site.t = [5, 5]
    expect(await site.repeats()).to.equal(23)
    expect(await site.report(1)).to.deep.include({ epoch: 0, sync: [5, 5] })
    expect(await site.report(2)).to.deep.include({ epoch: 2, sync: [5, 5] })
  })

  it('repeats the report of a signal that has only turned until its epoch is overdue', async () => {
    const site = await new Site().start(1)
    await site.report(1)
    site.t = [0, 2 ** 30]
    expect(await site.repeats()).to.equal(59 + 23)
  })

  it('withdraws a report after a pause of the signal or of the machine', async () => {
    const site = await new Site().start(1)
    await site.report(1)
    site.now += 60_000
    expect(await site.report(1)).to.include({ epoch: 0 })
  })

  it('syncs rarely, and uses no epoch and no number twice after a power cut', async () => {
    const site = await new Site().start(1)
    for (let epoch = 1; epoch < 2048; epoch++) await site.report(epoch)
    const last = await site.report(2048)
    expect(site.syncs).to.equal(2)
    const next = await (await site.start(2048)).report(2048)
    expect([next.epoch, next.seq > last.seq]).to.deep.equal([0, true])
  })
})

import { expect } from 'chai'
import { documentAt } from '../../bootstrap/local-mesh/client.ts'
import { makeWavePhase } from '../../bootstrap/recording/wave.ts'
import { rest } from '../../protocols/shared/pause.ts'
import { document, eventually, Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the frequency of the sites on the page', () => {
  const [over, originMs, sensors] = [new AbortController(), Date.now(), []]
  let phaseAt = makeWavePhase([50])
  let stage: Stage
  let looking: Looking

  async function runSensor(site: string): Promise<void> {
    for (let ms = Date.now() - 45_000; !over.signal.aborted; await rest(300, over.signal)) {
      const times = Array.from({ length: (Date.now() - ms) / 4 }, (_, k) => ms + 4 * k)
      const values = times.map((time) => Math.cos(phaseAt((time - originMs) / 1000)))
      if (await documentAt(stage.path(site), 'signals/mains/readings', { values, times })) ms += 4 * times.length
    }
  }

  before(async () => {
    stage = await Stage.open()
    await stage.did('north', ['init', '--name', 'north', '--profile', 'test'])
    await serve(stage, 'north')
    const ticket = await stage.did('north', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did('south', ['join', ticket.trim(), '--name', 'south', '--profile', 'test'])
    await stage.run('south')
    for (const site of ['north', 'south']) {
      await stage.did(site, ['signal', 'add', 'mains', '--push', '--rhythm', '50Hz', '--times', 'utc', '--chain'])
      sensors.push(runSensor(site))
    }
  })
  after(async () => {
    over.abort()
    await Promise.all(sensors)
    await looking?.close()
    await stage?.close()
  })

  it('is plotted with a signed event, whose proof can be saved', async () => {
    const listEvents = () => document(stage.path('north'), 'signals/mains/events')
    await eventually('the mesh signs events', async () => (await listEvents())?.isSigning)
    phaseAt = makeWavePhase([
      ...Array(Math.ceil((Date.now() - originMs) / 1000) + 2).fill(50),
      49.7,
      ...Array(6).fill(49.4),
      49.7,
      50,
    ])
    await eventually('the event is over', async () => (await listEvents())?.events[0]?.end)
    looking = await Looking.at((await stage.did('north', ['ui', '--no-open'])).trim())
    const { page } = looking
    const plot = page.locator('signal-plot')
    await page.getByRole('link', { name: 'Coherence', exact: true }).click()
    for (const site of ['north', 'south'])
      await plot
        .locator('li', { hasText: site })
        .getByText(/^49\.(4|39)\d* Hz – 50/)
        .waitFor()
    await plot
      .getByText(/lowest 49\.(4 |40|39).* over after/)
      .first()
      .scrollIntoViewIfNeeded()
    await plot.getByText('Each of these is only that site’s word.').waitFor()
    await looking.inspect('frequency', ['phone', 'laptop'])
    await plot
      .getByRole('button', { name: /^Epoch / })
      .first()
      .click()
    await page
      .getByRole('dialog')
      .getByText(/lowest 49\./)
      .first()
      .waitFor()
    const download = page.waitForEvent('download')
    await page.getByRole('button', { name: 'Save with its proof' }).click()
    const verdict = await stage.did('north', ['epoch', 'verify', await (await download).path()])
    expect(Number(/^event: .* lowest ([\d.]+) Hz/m.exec(verdict)?.[1]), verdict).to.be.closeTo(49.4, 0.01)
  })
})

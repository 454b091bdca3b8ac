import { expect } from 'chai'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { FourSites, LAGS } from '../../helpers/sensing/four-sites.ts'
import { wanderingMains } from '../../helpers/sensing/pushed-waves.ts'

/** By default, a site that a busy machine holds up for a moment would count as silent. */
const env = { KAIROS_PHASE_STALE_PERIODS: '8' }
const origin = Math.floor(Date.now() / 1000)
const mains = (name: string) => wanderingMains(origin, LAGS[name])

describe('four sites on mains that drifts, one of which may not read signals', function () {
  this.timeout(2 * LONGEST_START_MS)
  let sites: FourSites
  before(async () => {
    sites = await FourSites.open({ env, allow: ['signal.write', 'signal.keep'] })
    await sites.start(mains, ['--keep', '1d'])
  })
  after(() => sites.close())

  const signal = (name: string, ...args: string[]) => sites.mesh.stage.did(name, ['signal', ...args])

  it('all get into a signed lock, and each shows its own frequency and its lag', async () => {
    expect((await sites.allLocked()).frequency!.hz).to.be.closeTo(50.03, 0.006)
    await eventually('east has a lag and a frequency', async () =>
      /\neast +10\.0° .* 50\.0[23]\d\d Hz /.test(await signal('alpha', 'mains')),
    )
  })

  it('have a past lag at 50 Hz, in a proof too, only if their times are from UTC', async () => {
    const { stage } = sites.mesh
    for (const name of ['alpha', 'east']) {
      const { url, token } = await stage.json(name, 'signal add hosts --push --rhythm 50Hz --keep 1d'.split(' '))
      const times = Array.from({ length: 2000 }, (_, at) => 1000 * (origin - 20) + 5 * at)
      const body = times.map((ms) => `w v=${mains(name)(ms / 1000)} ${ms}000000`).join('\n')
      await fetch(url, { method: 'POST', body, headers: { authorization: `Token ${token}` } })
    }
    const shown = { mains: /\neast +10\.0°/, hosts: /\neast +unknown: clocks too coarse +1\.000[^]*--times utc/ }
    for (const [name, pattern] of Object.entries(shown)) {
      expect(await signal('alpha', name, '--from', '1h')).to.match(pattern)
      await signal('alpha', 'prove', name, '--from', '1h', '-o', stage.path(name))
      expect(await signal('alpha', 'verify', stage.path(name))).to.match(pattern)
    }
    const { sites: rows } = await stage.json('alpha', ['signal', 'verify', stage.path('hosts')])
    expect(rows[1]).to.include({ lag: null, clocksTooCoarse: true })
  })

  it('keep their slots through a restart, but report nothing until new readings arrive', async () => {
    const { mesh, sensors } = sites
    await mesh.end('east')
    sensors.waves.delete('east')
    await sites.run('east')
    const { sites: rows } = await mesh.stage.json('east', ['signal', 'mains'])
    expect(rows.find(({ name }) => name === 'east').value).to.be.closeTo(325, 3)
    expect(await mesh.stage.json('east', ['coherence'])).to.include({ emissary: null })
    sensors.waves.set('east', mains('east'))
    await eventually(
      'east is phase-locked',
      async () => (await mesh.stage.json('east', ['coherence'])).emissary?.collapsed,
    )
    await eventually('the light site shows its T_sync', async () => {
      const screen = await mesh.stage.did('east', ['coherence', '-l'])
      return /^T_sync +[01]\.\d\d +this node is in step/m.test(screen) && /^sync: +\|T\|²/m.test(screen)
    })
  })
})

describe('four sites under the rules of a large mesh', function () {
  this.timeout(3 * LONGEST_START_MS)
  let sites: FourSites
  before(async () => {
    sites = await FourSites.open({ env, isLarge: true })
    await sites.start(mains)
  })
  after(() => sites.close())

  it('lock without hearing each other, and an epoch names the one that islands', async () => {
    const heardBy = async (name: string) => (await sites.mesh.stage.json(name, ['signal', 'mains'])).sites.length
    await eventually('the mesh is large', async () => (await heardBy('east')) === 1 && (await heardBy('beta')) === 2)
    await sites.allLocked()
    sites.sensors.waves.set('east', wanderingMains(origin, LAGS.east, { islandAt: Date.now() / 1000 }))
    const { dissent } = await sites.epochThat(
      'locks the other three',
      (epoch) => epoch.dissent?.islands === 1 && epoch.decision?.agreeing === 0.75,
    )
    expect(dissent!.named.map(({ name }) => name)).to.eql(['east'])
  })
})

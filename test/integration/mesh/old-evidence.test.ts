import { expect } from 'chai'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'

const TONE = { KAIROS_MASTER_TAU_MAX: '2' }

describe('a site that hears a tone, stops, and starts again with noise', () => {
  let mesh: Operators
  const remembered = () => mesh.stage.did('watcher', ['memory', '-l', new Date().toISOString()])

  before(async function () {
    this.timeout(2 * LONGEST_START_MS)
    mesh = await Operators.open()
    await mesh.found(['site'], 100, [], '--idle-epoch', '1h')
    await mesh.run('site', TONE)
    await mesh.join('watcher', 'site', 'light')
    await mesh.run('watcher', { KAIROS_SIGNAL_SOURCE: 'none' })
    await eventually('the watcher records the collapse', async () =>
      /T_global:.* of the sensors, locked/.test(await remembered()),
    )
    await mesh.end('site')
  })
  after(() => mesh.close())

  it('leaves a node that is cut off with an unknown mesh, in its status and in its journal', async () => {
    await eventually('the journal says unknown', async () => /T_global: +not signed/.test(await remembered()))
    expect((await mesh.status('watcher'))!.global).to.include({ isUnknown: true, collapsed: false })
    expect(await mesh.stage.did('watcher', ['coherence'])).to.match(
      /^T_global +- +not signed, because the chain waits for site$/m,
    )
  })

  it('is counted again, and no epoch after the start says phase-locked', async () => {
    const [startedAt, height] = [Date.now(), (await mesh.chain('watcher'))!.height + 8]
    await mesh.run('site', { ...TONE, KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'noise' })
    const { tGlobal, overview } = (await mesh.status('site'))!
    expect([tGlobal?.isLocked, overview!.signed?.isLocked]).not.to.include(true)
    await mesh.reach(height, ['site'])
    const later = (await mesh.epochs('site', height)).filter(({ time }) => Date.parse(time) >= startedAt)
    expect(later.filter(({ collapsed }) => collapsed)).to.deep.equal([])
    expect(later.map(({ reports }) => reports)).to.include(1)
    await eventually('the watcher knows the mesh', async () => !(await mesh.status('watcher'))!.global.isUnknown)
  })
})

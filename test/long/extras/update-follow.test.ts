import { expect } from 'chai'
import { readLaunchState } from '../../../node/extras/ops/update/launch-state.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { makeRelease, makeSigners } from '../../helpers/update-releases.ts'

const ENV = { KAIROS_UPDATE_METHOD: 'launcher', KAIROS_UPDATE_SETTLE_S: '0', KAIROS_UPDATE_FOLLOW: 'release' }

describe('operators that follow a resolution', () => {
  let mesh: Operators
  afterEach(async function () {
    mesh.stage.tested(this.currentTest)
    await mesh.close()
  })

  it('install its release in the order of their names, and a light node comes last', async function () {
    this.timeout(6 * LONGEST_START_MS)
    mesh = await Operators.open()
    const { stage } = mesh
    await mesh.found(['beta', 'alpha'])
    await Promise.all(['alpha', 'beta'].map((name) => mesh.runApart(name, ENV)))
    await mesh.join('a-light', 'beta', 'light')
    await mesh.runApart('a-light', ENV)
    const order = ['alpha', 'beta', 'a-light']
    const release = await makeRelease(await makeSigners(stage.path('keys')), '90.0.0')
    for (const name of order) await stage.did(name, ['update', 'trust', stage.path('keys/root.json')])
    const cid = (await stage.did('beta', ['add', '--no-pin', '-r', '-Q', release])).trim()

    const moved = () => stage.kairos('beta', ['validators', 'move', 'resolution', cid, '--name', 'release', '--json'])
    const { id } = JSON.parse(await eventually('the motion', async () => (await moved()).stdout || undefined))
    await mesh.vote('alpha', id, true)

    const hasAllUpdated = async (): Promise<boolean> => {
      // The later node is read first, so a node that has begun must find the earlier one on the release.
      const states = []
      for (const name of order.toReversed()) states.unshift(await readLaunchState(stage.path(name)))
      const hasBegun = states.map(({ trial, current }) => (trial ?? current) !== undefined)
      expect(hasBegun).to.deep.equal(hasBegun.toSorted().toReversed())
      return states.every(({ current }) => current?.cid === cid)
    }
    await eventually('all have updated', hasAllUpdated, 4 * LONGEST_START_MS)
    expect(await stage.did('a-light', ['update', 'status'])).to.include(`90.0.0, ${cid}`)
  })
})

import { mkdirSync, watch } from 'node:fs'
import { expect } from 'chai'
import { readLaunchState } from '../../../node/extras/ops/update/launch-state.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { makeRelease, makeSigners } from '../../helpers/update-releases.ts'

const ENV = { KAIROS_UPDATE_METHOD: 'launcher', KAIROS_UPDATE_SETTLE_S: '0' }

describe('a member that sleeps, in a mesh of two operators', () => {
  let mesh: Operators
  afterEach(async function () {
    mesh.stage.tested(this.currentTest)
    await mesh.close()
  })

  it('is needed for no summary and no update, and installs the release when it is back', async function () {
    this.timeout(8 * LONGEST_START_MS)
    mesh = await Operators.open()
    const { stage } = mesh
    await mesh.found(['alpha', 'beta'], 250, ['alpha=1', 'beta=3'])
    await Promise.all([mesh.runApart('alpha', ENV), mesh.run('beta')])
    await mesh.join('laptop', 'alpha', 'full')
    await mesh.runApart('laptop', ENV)
    const own = async () => (await mesh.validators('beta')).operators.find(({ cell }) => cell === 'alpha')!
    await eventually('the laptop is on the chain', async () => (await own()).members.length === 2)
    // A voter that is still starting may be too busy to answer, and a cell of two then holds an election.
    await eventually('it sleeps', async () => (await stage.kairos('alpha', ['member', 'sleeps', 'laptop'])).code === 0)
    const release = await makeRelease(await makeSigners(stage.path('keys')), '90.0.0')
    for (const name of ['alpha', 'laptop']) await stage.did(name, ['update', 'trust', stage.path('keys/root.json')])
    const isWell = async (name: string) => {
      const { code, stdout } = await stage.kairos(name, ['doctor', '--all'])
      return (
        code === 0 &&
        !/^WARN +(cell (answers|learners|links|voters)|pin|peers|record (sites|members)|own report)/m.test(stdout)
      )
    }
    await eventually('the laptop is well', () => isWell('laptop'))
    await mesh.end('laptop')

    await mesh.reach((await mesh.chain('beta'))!.height + 8, ['alpha', 'beta'])
    expect(await stage.did('alpha', ['doctor', '--all'])).to.match(/counted the report/)
    await eventually('alpha is well', () => isWell('alpha'))
    const cid = (await stage.did('alpha', ['add', '--no-pin', '-r', '-Q', release])).trim()
    const applied = await stage.did('alpha', ['update', 'apply', cid], { timeoutMs: 4 * LONGEST_START_MS })
    expect(applied).to.match(/90\.0\.0 confirmed[^]*laptop +sleeps/)

    const moves: (string | null)[] = []
    mkdirSync(stage.path('laptop/update/releases'), { mode: 0o700 })
    watch(stage.path('laptop/update/releases'), (kind, name) => kind === 'rename' && moves.push(name)).unref()
    await mesh.runApart('laptop', ENV)
    const hasUpdated = async () => (await readLaunchState(stage.path('laptop'))).current?.cid === cid
    await eventually('the laptop has updated', hasUpdated, 4 * LONGEST_START_MS)
    expect(moves, 'the release is unpacked once').to.deep.equal([cid])
  })
})

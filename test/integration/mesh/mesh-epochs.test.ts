import { expect } from 'chai'
import type { EpochDocument } from '../../../node/app/start/operations.ts'
import { eventually } from '../../helpers/processes.ts'
import { Operators } from '../../helpers/chain/operators.ts'

/** Checkpoints are of one of these. */
const STATES_KEPT = 256

/** Four that decide together are in `mesh-faults`. */
describe('epochs of a real node that is a mesh by itself', () => {
  let mesh: Operators
  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['one'], 2)
  })
  after(() => mesh.close())

  const cids = async (name: string, to: number) => (await mesh.epochs(name, to)).map(({ cid }) => cid)

  it('are decided by itself, and count its own report in the next', async () => {
    await mesh.runApart('one')
    const counted = await eventually('a report is counted', async () => {
      const rows = await mesh.epochs('one', 1000)
      return rows.find(({ reports }) => reports === 1)
    })
    const epoch = await mesh.stage.json<EpochDocument>('one', ['epoch', 'show', String(counted.height)])
    expect(epoch.reportRows.map(({ name, cell, counted }) => [name, cell, counted])).to.deep.equal([
      ['one', 'one', true],
    ])
    expect(epoch.t).to.deep.equal(epoch.reportRows[0]!.t)
    expect(epoch.decision).to.include({ reporting: 1 })
    expect(epoch.certificate).to.include({ power: epoch.certificate.total })
  })

  it('go on from its stores after a kill', async () => {
    const { height } = (await mesh.chain('one'))!
    const before = await cids('one', height)
    await mesh.kill('one')
    await mesh.run('one')
    await mesh.reach(height + 5, ['one'])
    expect((await cids('one', height + 5)).slice(0, height)).to.deep.equal(before)
  })

  it('are followed by a witness from the genesis, and by a light node from a checkpoint; both go on after a restart', async () => {
    await mesh.reach(STATES_KEPT + 2, ['one'])
    await mesh.setPolicy(['one'], { epochMs: 200, idleEpochMs: 500 })
    const at = (await cids('one', STATES_KEPT)).at(-1)!
    // By itself a light node keeps 64.
    const settings = {
      witness: { KAIROS_MESH_KEEP_EPOCHS: '0' },
      light: { KAIROS_MESH_KEEP_EPOCHS: '0', KAIROS_MESH_CHECKPOINT: `${STATES_KEPT}:${at}` },
    }
    const followers = Object.keys(settings) as (keyof typeof settings)[]
    for (const role of followers) await mesh.join(role, 'one', role)
    for (let start = 0; start < 2; start++) {
      await Promise.all(followers.map((role) => mesh.run(role, settings[role])))
      const { height } = (await mesh.chain('one'))!
      await mesh.reach(height + 2, followers)
      const all = await cids('one', height + 2)
      expect(await cids('witness', height + 2)).to.deep.equal(all)
      const since = all.slice(STATES_KEPT - 1)
      expect(await cids('light', since.length)).to.deep.equal(since)
      for (const [role, trust] of [
        ['witness', 'genesis'],
        ['light', 'checkpoint'],
      ])
        expect(await mesh.chain(role!), role).to.include({ role: 'follower', trust, problem: null })
      for (const role of followers) expect(await mesh.end(role)).to.equal(0)
    }
    const refused = await mesh.stage.refusal('light', {}, { KAIROS_MESH_CHECKPOINT: `${STATES_KEPT + 1}:${at}` })
    expect(refused.code, refused.stderr).to.equal(4)
    expect(refused.stderr).to.contain('E_MESH_CHECKPOINT')
  })
})

import { expect } from 'chai'
import { readFile } from 'node:fs/promises'
import { peerIdOfKey } from '../../../node/base/sealing/node-key.ts'
import type { EpochDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

const KEEP = 8
const PRUNING = { KAIROS_MESH_KEEP_EPOCHS: String(KEEP) }
const NO_SIGNAL = { KAIROS_SIGNAL_SOURCE: 'none' }
const WRONG_CID = 'bafyreibktxmqsilj77dmhxsyuwoipknvlebezzrgwysixtpkpa3qyj2vtq'

describe('nodes that come to a chain whose old epochs are pruned', () => {
  let mesh: Operators
  before(async () => {
    mesh = await Operators.open()
    await mesh.init('one')
    await mesh.run('one', PRUNING)
    await mesh.setPolicy(['one'], { epochMs: 100, idleEpochMs: 200 })
    await prune()
  })
  // A failed test must not leave a node running that the next one starts.
  afterEach(() => mesh.stage.stopAllBut(['one']))
  after(() => mesh.close())

  const height = async (): Promise<number> => (await mesh.chain('one'))!.height
  const prune = async (): Promise<void> => mesh.reach((await height()) + KEEP + 2, ['one'])
  const members = async (): Promise<string[]> =>
    (await mesh.validators('one')).operators[0]!.members.map(({ name }) => name).sort()
  const doctor = () => mesh.stage.kairos('one', ['doctor', '--all'])

  async function counts(name: string): Promise<void> {
    const from = (await height()) + 2
    await eventually(`an epoch counts ${name}`, async () => {
      const epoch = await mesh.call<EpochDocument>('one', 'epochs/show?height=latest')
      return (
        epoch.ok && epoch.data.height > from && epoch.data.reportRows.some((row) => row.name === name && row.counted)
      )
    })
  }

  it('counts a new light site whose ticket names a pruned epoch', async () => {
    await mesh.join('sensor', 'one', 'light')
    expect(await readFile(mesh.stage.path('sensor', 'checkpoint'), 'utf8')).to.match(/^\d+:bafyrei/)
    await prune()
    await mesh.run('sensor')
    await counts('sensor')
    expect(await mesh.logOf('sensor')).to.contain('"trust":"checkpoint"')
  })

  it('counts the site again when it returns, and accepts a checkpoint that it has skipped', async () => {
    await prune()
    const checkpointOfOne = async () =>
      (await mesh.stage.json<{ checkpoint: string }>('one', ['chain', 'status'])).checkpoint
    const skipped = await checkpointOfOne()
    await prune()
    await mesh.run('sensor')
    await counts('sensor')
    await mesh.stage.did('sensor', ['chain', 'follow', skipped])
    await mesh.stage.did('sensor', ['chain', 'follow', await checkpointOfOne()])
    const forged = await mesh.stage.kairos('sensor', ['chain', 'follow', `${parseInt(skipped)}:${WRONG_CID}`])
    expect(forged.code, forged.stderr).to.equal(4)
    const refused = await mesh.stage.kairos('sensor', ['chain', 'follow', `${await height()}:${WRONG_CID}`])
    expect(refused.code, refused.stderr).to.equal(4)
    expect(await mesh.logOf('sensor')).to.contain('"trust":"signatures"')
  })

  it('does not need a new full node until it has caught up', async () => {
    await mesh.join('two', 'one', 'full')
    await mesh.run('two', { ...NO_SIGNAL, KAIROS_MESH_CHECKPOINT: `${KEEP}:${WRONG_CID}` })
    await eventually('doctor names two', async () => /have\s+not\s+caught\s+up/.test((await doctor()).stdout))
    await counts('one')
    expect(await members()).to.deep.equal(['one'])
    await eventually('two says why', async () => (await mesh.chain('two'))?.problem?.code === 'E_MESH_CHECKPOINT')
    await mesh.end('two')
    await mesh.run('two')
    await eventually('two is attested', async () => (await members()).includes('two'))
    await counts('two')
  })

  it('fails doctor and raises an alert while a needed member is stuck, and heals when it is removed', async () => {
    await prune()
    await mesh.run('two', { ...NO_SIGNAL, KAIROS_MESH_CHECKPOINT: `1000000:${WRONG_CID}` })
    await eventually('doctor fails', async () => {
      const { code, stdout } = await doctor()
      return code === 5 && /counted\s+none\s+of\s+them/.test(stdout)
    })
    const alerts = async () => (await mesh.stage.kairos('one', ['alerts', '--json'])).stdout
    await eventually('the alert is raised', async () => (await alerts()).includes('cell-reports'))
    await eventually('the cell has a quorum', async () => (await mesh.stage.kairos('one', ['members'])).code === 0)
    await mesh.stage.did('one', ['member', 'rm', 'two'])
    await eventually('two is off the chain', async () => (await members()).length === 1)
    await counts('one')
  })

  it('brings a returning site and a new relay across the recovery', async () => {
    await prune()
    await mesh.join('relay', 'one', 'relay')
    await mesh.run('sensor')
    await mesh.run('relay', NO_SIGNAL)
    await counts('sensor')
    await mesh.reach(await height(), ['relay'])
  })

  it('lets a new operator catch up from its ticket, and vote in the epoch that waits for it', async () => {
    await mesh.join('beta', 'one', 'full', '--cell', 'beta', '--rights', 'issue', 'found')
    await prune()
    const member = await peerIdOfKey(mesh.stage.path('beta', 'node.key'))
    await mesh.move('one', { type: 'operator-set', name: 'beta', cell: 'beta', weight: 1, members: [member] })
    await eventually('the chain waits', async () => (await mesh.chain('one'))?.problem?.code === 'E_MESH_NO_QUORUM')
    await mesh.run('beta')
    await counts('beta')
  })
})

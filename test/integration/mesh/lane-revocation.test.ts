import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

/** At the upload limit, this takes longer than the test may. */
const BYTES = 64_000_000

describe('the lane of a limited member', function () {
  this.timeout(120_000)
  let mesh: Operators
  const figure = async (node: string, name: string) =>
    Number(new RegExp(`^kairos_${name} (\\S+)`, 'm').exec(await mesh.metrics(node))![1])
  const hasLanes = (count: number) =>
    Promise.all(
      ['home', 'reader'].map((node) =>
        eventually(`${count} lanes at ${node}`, async () => (await figure(node, 'network_lanes_entries')) === count),
      ),
    )

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['home'], 1000, [], '--idle-epoch', '1h')
    await mesh.run('home', { KAIROS_NETWORK_UPLOAD_RATE_BYTES: '500000' })
    await eventually('the cell', async () => (await mesh.stage.kairos('home', ['pin', 'ls'])).code === 0)
    await mesh.join('reader', 'home', 'light', '--allow', 'content.read')
    await mesh.run('reader')
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('closes in the middle of a transfer when the member is revoked', async () => {
    await writeFile(mesh.stage.path('file'), randomBytes(BYTES))
    const cid = (await mesh.stage.did('home', ['add', '--no-pin', mesh.stage.path('file'), '-q'])).trim()
    const getting = mesh.stage.kairos('reader', ['get', cid, '-o', mesh.stage.path('copy')])
    await hasLanes(1)
    await mesh.stage.did('home', ['peer', 'rm', 'reader', '--stolen'])
    await hasLanes(0)
    expect(await figure('home', 'blocks_served_bytes_total')).to.be.below(BYTES / 2)
    await mesh.end('reader')
    expect((await getting).code).not.to.equal(0)
  })
})

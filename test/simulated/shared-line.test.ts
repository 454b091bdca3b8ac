import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('a household with a slow line or an absent holder', function () {
  this.timeout(300_000)
  let mesh: Household
  const pin = async (bytes: number, ...flags: string[]) =>
    (await mesh.stage.did('desk', ['add', '-', '-Q', '--pin', ...flags], { input: randomBytes(bytes) })).trim()
  const copyAt = async (name: string, cid: string) =>
    (await mesh.json('desk', 'pin', 'status', cid)).copies.find((one) => one.name === name)
  beforeEach(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('nas', 'desk')
    await mesh.signers('desk', ['desk', 'nas'])
  })
  afterEach(() => mesh.close())

  it('limits a running holder, which says so and never fails, until the limit ends', async () => {
    const cid = await pin(9_000_000, '--rmin', '1', '--rmax', '1', '--wait')
    const { stderr } = await mesh.kairos('nas', 'config', 'set', 'network.download_rate_bytes', '128KiB')
    expect(stderr).to.include('the running node has taken it')
    await mesh.did('desk', 'pin', 'add', cid, '--rmin', '2', '--rmax', '2')
    await eventually('nas has three blocks', async () => {
      const { status, reason, attempts, progress } = await copyAt('nas', cid)
      expect(status).to.be.oneOf(['pin_queued', 'pinning', 'cluster_error'])
      if (status === 'pinning') expect([reason?.code ?? 'fetching', attempts]).to.deep.equal(['fetching', 0])
      return progress?.blocks >= 4
    })
    const held = 'network.download_rate_bytes limits downloads to 128 KiB a second'
    expect((await mesh.json('nas', 'status')).warnings).to.include(held)
    await mesh.did('nas', 'kv', 'set', 'beside', 'the transfer')
    await mesh.did('nas', 'config', 'set', 'network.download_rate_bytes', '')
    expect((await mesh.json('nas', 'status')).warnings).not.to.include(held)
    await eventually('nas has it all', async () => (await copyAt('nas', cid)).status === 'pinned', 5000)
  })

  for (const [node, key] of [
    ['nas', 'download'],
    ['desk', 'upload'],
  ])
    it(`reads many unpinned files at once under a limit of ${key}s`, async () => {
      await mesh.did(node, 'config', 'set', `network.${key}_rate_bytes`, '128KiB')
      const files = Array.from({ length: 12 }, () => randomBytes(500_000).toString('hex'))
      const cids: string[] = []
      for (const input of files)
        cids.push((await mesh.stage.did('desk', ['add', '-', '-Q', '--no-pin'], { input })).trim())
      const read = await Promise.all(cids.map((cid) => mesh.stage.did('nas', ['cat', cid], { timeoutMs: 280_000 })))
      expect(read.every((text, at) => text === files[at])).to.equal(true)
    })

  it('tells content that nobody has from content whose holder is away', async () => {
    const unknown = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
    const refusal = async (cid) => (await mesh.stage.kairos('nas', ['cat', cid], { timeoutMs: 60_000 })).stderr
    expect(await refusal(unknown)).to.include('no node of the mesh has it')
    const cid = await pin(10, '--rmin', '1', '--rmax', '1', '--wait')
    await mesh.end('desk')
    expect(await refusal(cid)).to.include('it is pinned on desk, which is away')
    expect(await refusal(unknown)).to.include('no connected node has it, and desk cannot be asked')
  })

  it('does not wait for a holder that is known to be away', async () => {
    await mesh.join('attic', 'desk')
    await mesh.signers('desk', ['desk', 'nas', 'attic'])
    const first = await pin(10, '--wait')
    await mesh.end('attic')
    await eventually('attic counts as away', async () => (await copyAt('attic', first)).isAway)
    // The time is virtual, so it does not depend on this machine.
    const began = performance.now()
    await pin(10, '--wait')
    expect(performance.now() - began).to.be.below(1000)
  })
})

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { cp, mkdir, rename, rm, stat, writeFile } from 'node:fs/promises'
import { RealCell } from '../helpers/cell/cell.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { eventually } from '../helpers/processes.ts'

const MIB = 1_048_576

describe('a member whose blocks lie on a small disk of their own', function () {
  this.timeout(300_000)
  let cell: RealCell
  let nodes: PinNodes
  let blocks: string
  const mounted: string[] = []
  const mount = (...args: string[]) => execFileSync('mount', args)

  before(async function () {
    if (process.platform !== 'linux' || process.getuid!() !== 0) this.skip()
    cell = await RealCell.of(3, { env: { KAIROS_PINS_REPAIR_GRACE_S: '3' }, apart: true })
    nodes = new PinNodes(cell.stage)
    blocks = cell.stage.path('b', 'blocks')
    await cell.end('b')
    await rename(blocks, `${blocks}.old`)
    await mkdir(blocks)
    mount('-t', 'tmpfs', '-o', 'size=32m,mode=700', 'tmpfs', blocks)
    mounted.push(blocks)
    await cp(`${blocks}.old`, blocks, { recursive: true })
    // Linux does not remount read-only while files are open for writing, so the index gets a mount of its own.
    mount('--bind', `${blocks}/index`, `${blocks}/index`)
    mounted.push(`${blocks}/index`)
    await cell.run('b')
    await cell.leader()
  })
  after(async () => {
    await cell?.end('b')
    for (const path of mounted.reverse()) execFileSync('umount', ['-l', path])
    await cell?.close()
  })

  async function pinAtB(size = MIB): Promise<string> {
    const bytes = randomBytes(size)
    const cid = await nodes.add('a', bytes)
    await nodes.pin('a', cid, { replicationMin: 2, replicationMax: 2, allocations: ['a', 'b'] })
    const { copies } = await nodes.held('a', cid, 2)
    assert.ok(bytes.equals(await nodes.cat('b', cid)))
    return copies.map(({ name }) => name).join('')
  }
  const fill = () => assert.rejects(writeFile(`${blocks}/filler`, new Uint8Array(32 * MIB)), { code: 'ENOSPC' })
  const worksAgain = () =>
    eventually(
      'it gets new pins',
      async () => (await nodes.pin('a', await nodes.add('a', randomBytes(9)))).allocations.length === 3,
    )

  it('is replaced while the disk is read-only', async () => {
    // The store has no pack yet, which would be open for writing.
    mount('-o', 'remount,bind,ro', blocks)
    assert.equal(await pinAtB(), 'ac')
    assert.match((await cell.stage.kairos('b', ['doctor'])).stdout, /BAD +block writes.*EROFS/)
    mount('-o', 'remount,bind,rw', blocks)
    await worksAgain()
  })

  it('removes unpinned blocks when the disk is full to its last byte', async () => {
    await eventually('the node has its reserve', async () =>
      stat(`${blocks}/reserve`).then(
        ({ size }) => size > 5 * MIB,
        () => false,
      ),
    )
    await nodes.add('b', randomBytes(12 * MIB))
    await fill()
    assert.equal(await pinAtB(2 * MIB), 'ab')
  })

  it('is replaced while nothing can be removed from the full disk', async () => {
    await nodes.gc('b')
    await fill()
    assert.equal(await pinAtB(), 'ac')
    await rm(`${blocks}/filler`)
    await worksAgain()
    assert.equal(await pinAtB(), 'ab')
  })
})

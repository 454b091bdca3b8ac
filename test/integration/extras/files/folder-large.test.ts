import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { endpointOf } from '../../../helpers/keys/etcd-client.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { joinFolder } from '../../../helpers/content/folder-cell.ts'
import { eventually } from '../../../helpers/processes.ts'

const BYTES = 20_000_000

const bytesIn = (metrics: string, what: string): number =>
  Number(new RegExp(`^kairos_blocks_${what}_bytes_total (\\S+)`, 'm').exec(metrics)?.[1] ?? 0)

describe('a large file in a folder', function () {
  this.timeout(240_000)
  let mesh: Operators
  const path = (...names: string[]) => mesh.stage.path(...names)
  const succeeds = (node: string, ...args: string[]) =>
    eventually(args.join(' '), async () => (await mesh.stage.kairos(node, args)).code === 0)
  const counted = async (what: string) => bytesIn(await mesh.metrics('home'), what)

  async function travels(name: string, from: string, to: string): Promise<void> {
    const content = randomBytes(BYTES)
    await writeFile(path(name), content)
    await rename(path(name), path(`${from}-files`, name))
    const arrived = await eventually(name, () => readFile(path(`${to}-files`, name)).catch(() => undefined), 200_000)
    assert.ok(content.equals(arrived))
  }

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['home'], 1000, [], '--idle-epoch', '1h')
    await mesh.run('home')
    await succeeds('home', 'pin', 'ls')
    await mesh.join('desk', 'home', 'light')
    await mesh.run('desk')
    await mkdir(path('desk-files'))
    await succeeds('desk', 'pin', 'ls')
    await succeeds('desk', 'folder', 'add', path('desk-files'))
    await succeeds('desk', 'folder', 'share', 'desk-files', 'home', '--as', 'writer')
    await succeeds('home', 'folder', 'join', 'desk-files', path('home-files'))
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('is sent to the home cell before its commit, and only once', async () => {
    await travels('up.bin', 'desk', 'home')
    assert.ok((await counted('pushed')) > BYTES / 2)
    assert.ok((await counted('pushed')) + (await counted('fetched')) < 1.1 * BYTES)
  })

  it('is fetched by a device', () => travels('down.bin', 'home', 'desk'))
})

describe('a large file in a folder of two full nodes', function () {
  this.timeout(240_000)
  let cell: RealCell
  before(async () => void (cell = await RealCell.of(2)))
  after(() => cell.close())

  it('is sent to the other holder before its commit, and only once', async () => {
    const [from, to] = (await joinFolder(cell, 'files', ['a', 'b'])) as [string, string]
    const { url, token } = await endpointOf(cell.stage.path('b'))
    let files = 0
    // The first file may come before the cell has chosen the holders, or knows their room.
    const metrics = await eventually(
      'a push',
      async () => {
        const [name, content] = [`large-${++files}`, randomBytes(BYTES)]
        await writeFile(cell.stage.path(name), content)
        await rename(cell.stage.path(name), join(from, name))
        await eventually(
          name,
          async () => (await readFile(join(to, name)).catch(() => undefined))?.equals(content),
          100_000,
        )
        const text = await (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })).text()
        return bytesIn(text, 'pushed') > BYTES / 2 && text
      },
      200_000,
    )
    assert.ok(bytesIn(metrics, 'pushed') + bytesIn(metrics, 'fetched') < (files + 0.1) * BYTES)
  })
})

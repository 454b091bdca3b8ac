import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually } from '../../../helpers/processes.ts'

const BYTES = 20_000_000

describe('a large file in a folder', function () {
  this.timeout(240_000)
  let mesh: Operators
  const path = (...names: string[]) => mesh.stage.path(...names)
  const succeeds = (node: string, ...args: string[]) =>
    eventually(args.join(' '), async () => (await mesh.stage.kairos(node, args)).code === 0)
  const counted = async (what: string) =>
    Number(new RegExp(`^kairos_blocks_${what}_bytes_total (\\S+)`, 'm').exec(await mesh.metrics('home'))![1])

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

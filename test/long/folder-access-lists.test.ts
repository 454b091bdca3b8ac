import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RealCell } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
import { joinFolder } from '../helpers/content/folder-cell.ts'

const LOST = '12D3KooWGY9AZNG7NvzhyXexk6x1LuLhcqVZZns8yPsTJUPKuEnY'

describe('a folder whose access lists release 1d45bbe has used up', function () {
  this.timeout(900_000)
  let old: Checkout | undefined
  let cell: RealCell
  after(async () => {
    await cell?.close()
    await old?.remove()
  })

  it('shuts out a lost node once the remaining ones are upgraded, and goes on syncing', async function () {
    old = await Checkout.of('1d45bbe')
    if (old === undefined) return this.skip()
    cell = await RealCell.open({ apart: true, bin: old.bin })
    await cell.found('desk')
    await cell.join('tablet', 'desk')
    await cell.voters(2)
    const folder = (node: string, ...args: string[]) => cell.stage.did(node, ['folder', ...args])
    const upgrade = async (node: string) => {
      await cell.end(node)
      await cell.run(node, { bin: undefined })
      await cell.leader()
      await cell.acquainted()
    }
    const [atDesk, atTablet] = await joinFolder(cell, 'docs', ['desk', 'tablet'])
    for (const node of ['desk', 'tablet']) await folder(node, 'pause', 'docs')
    for (let lists = 2; lists < 256; lists++)
      await folder('desk', 'share', 'docs', LOST, '--as', lists % 2 ? 'reader' : 'writer')
    const unshare = () => cell.stage.kairos('desk', ['folder', 'unshare', 'docs', LOST])
    assert.match((await unshare()).stderr, /E_FOLDER_LIMIT/)
    await upgrade('desk')
    assert.match((await unshare()).stderr, /must wait for tablet/)
    await upgrade('tablet')
    assert.equal((await unshare()).code, 0)
    await folder('desk', 'key', 'add', 'docs')
    writeFileSync(join(atDesk, 'note'), 'later')
    for (const node of ['desk', 'tablet']) {
      await folder(node, 'resume', 'docs')
      await folder(node, 'status', 'docs', '--wait')
    }
    assert.equal(readFileSync(join(atTablet, 'note'), 'utf8'), 'later')
  })
})

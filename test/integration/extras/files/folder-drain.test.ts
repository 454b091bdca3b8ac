import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { largeBlocksOf, rot } from '../../../helpers/content/rot.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('a full node that leaves after a folder has lost a block of its history', function () {
  this.timeout(300_000)
  let cell: RealCell
  after(() => cell?.close())

  it('names the content and the command that lets it leave, and the healed file stays', async () => {
    cell = await RealCell.of(3)
    const { stage } = cell
    const [content, names] = [randomBytes(600_000), ['a', 'b', 'c']]
    fs.mkdirSync(stage.path('docs'))
    fs.writeFileSync(stage.path('docs', 'photo'), content)
    await stage.did('a', ['folder', 'add', stage.path('docs')])
    const status = (flag: string) => stage.kairos('a', ['folder', 'status', 'docs', flag, '--json'])
    const { id } = JSON.parse((await status('--wait')).stdout)
    const idle = (name: string) => stage.did(name, 'pin status --local --filter pinning,pin_queued -q'.split(' '))
    await eventually('the copies are made', async () => {
      const { copies } = JSON.parse((await status('--wait')).stdout)
      return copies?.holders >= 2 && (await Promise.all(names.map(idle))).join('').trim() === ''
    })
    const leaver = names.slice(1).find((name) => largeBlocksOf(stage.path(name)).length > 0)!
    for (const name of names) largeBlocksOf(stage.path(name)).forEach(rot)
    await eventually('the file is stored again', async () => /"in sync"/.test((await status('--verify')).stdout))

    const { stderr } = await stage.kairos(leaver, ['leave', '--yes'])
    assert.match(stderr, new RegExp(`no member has a whole copy of \\w+ \\(the history or a link of the folder ${id}`))
    await stage.did(leaver, /(folder prune \w+)/.exec(stderr)![1]!.split(' '))
    await stage.did(leaver, ['leave', '--yes'])
    await stage.did('a', ['folder', 'restore', 'docs', 'photo', '--to', stage.path('restored')])
    assert.deepEqual(fs.readFileSync(stage.path('restored', 'photo')), content)
  })
})

import { mkdir, readFile, statfs } from 'node:fs/promises'
import { expect } from 'chai'
import { createNodeKey } from '../../../../node/base/storage/key-file.ts'
import { kairosHere } from '../../../helpers/here.ts'
import { Stage } from '../../../helpers/processes.ts'

describe('the quota of a new node', function () {
  this.timeout(60_000)

  it('is half of its disk if that is above the default, also after a join that has left only a key', async () => {
    const stage = await Stage.open()
    try {
      await mkdir(stage.path('one'), { mode: 0o700 })
      await createNodeKey(stage.path('one', 'node.key'))
      const { stderr } = await kairosHere(['status', '--path', stage.path('one')])
      expect(stderr).to.include('there is no node').and.include('up TICKET')
      await kairosHere(['init', '--profile', 'test', '--path', stage.path('one')])
      const { blocks, bsize } = await statfs(stage.path('one'))
      const half = Math.floor((blocks * bsize) / 2 ** 31)
      const written = /quota_bytes: (.*)/.exec(await readFile(stage.path('one', 'config.yaml'), 'utf8'))?.[1]
      expect(written).to.equal(half > 10 && half <= 2 ** 20 ? `${half}GiB` : undefined)
    } finally {
      await stage.close()
    }
  })
})

import { readFile, statfs } from 'node:fs/promises'
import { expect } from 'chai'
import { kairosHere } from '../../../helpers/here.ts'
import { Stage } from '../../../helpers/processes.ts'

describe('the quota of a new node', function () {
  this.timeout(60_000)

  it('is half of its disk if that is above the default', async () => {
    const stage = await Stage.open()
    try {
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

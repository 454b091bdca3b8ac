import { expect } from 'chai'
import { mkdtemp, readdir, rm, truncate } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { checkStores } from '../../../node/ops/status/doctor/stores.ts'
import { openDatabase } from '../../../node/base/storage/database.ts'

describe('doctor on the stores of a stopped node', () => {
  let root
  let paths
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-stores-'))
    paths = resolvePaths({ path: root })
  })
  afterEach(() => rm(root, { recursive: true }))

  async function written(name) {
    const directory = join(paths.data, '..', name)
    const database = await openDatabase(directory, { onFatal() {} })
    await database.sublevel('rows').put('key', Buffer.from('value'))
    await database.close()
    return directory
  }

  for (const [name, ok, remedy] of [
    ['db', false, /nothing was changed; run `kairos recover`/],
    ['cell/log', false, /`kairos recover --keep NAME` there.*run `kairos recover`/],
    ['mesh/wal', false, /run `kairos recover`.*would vote twice/],
    ['cell/state', true, /rebuilds/],
  ])
    it(`names a log of ${name} that is cut short, and the remedy`, async () => {
      const directory = await written(name)
      const log = (await readdir(directory)).find((file) => file.endsWith('.log'))
      await truncate(join(directory, log), 10)
      const [finding] = await checkStores(paths)
      expect(finding.ok).to.equal(ok)
      expect(finding.message).to.include(log)
      expect(finding.remedy).to.match(remedy)
    })

  it('fails if the state of the cell and its spare copy are both damaged', async () => {
    for (const name of ['cell/state', 'cell/blocks']) {
      const directory = await written(name)
      const log = (await readdir(directory)).find((file) => file.endsWith('.log'))
      await truncate(join(directory, log), 10)
    }
    const findings = await checkStores(paths)
    expect(findings.map(({ ok }) => ok)).to.deep.equal([false])
    expect(findings[0].remedy).to.include('kairos recover --backup FILE')
  })

  it('changes nothing, not even what a start would mend', async () => {
    await rm(join(await written('db'), 'CURRENT'))
    const before = await readdir(root, { recursive: true })
    expect((await checkStores(paths)).map(({ ok, remedy }) => [ok, remedy])).to.deep.equal([[true, undefined]])
    expect(await readdir(root, { recursive: true })).to.deep.equal(before)
  })
})

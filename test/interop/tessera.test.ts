import { execFile } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { resolvePaths } from '../../node/base/config/paths.ts'
import { entriesFrom } from '../unit/records/journal/entries.ts'
import type { JournalHead } from '../../node/records/journal/schemas.ts'
import { JournalStore, ready } from '../../node/records/journal/store.ts'
import { keyOfOrigin } from '../../node/records/journal/origin.ts'
import { formatVerifierKey } from '../../consensus/tlog/index.ts'
import { openDatabase } from '../../node/base/storage/database.ts'
import { document, Stage } from '../helpers/processes.ts'
import { install } from './go.ts'

const ENTRIES = 100_000
const BATCH = 4_096
const FSCK = 'github.com/transparency-dev/tessera/cmd/fsck@v1.0.2'

/** Somebody else's tools on our journals. They are built from their sources by Go. */
describe('a journal under the tools of others', () => {
  let stage: Stage
  before(async () => {
    stage = await Stage.open()
    await install(FSCK, stage.path('bin'))
  })
  after(() => stage.close())

  it(`is whole for fsck of Tessera, with ${ENTRIES} entries`, async () => {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test', '-q'])
    const paths = resolvePaths({ path: stage.path('one') })
    const onFatal = (error: unknown): never => {
      throw error
    }
    const database = await openDatabase(paths.memory, { onFatal })
    const store = await JournalStore.open(database.sublevel('journal-0'))
    const entries = entriesFrom(1, ENTRIES)
    for (let at = 0; at < ENTRIES; at += BATCH) await store.append(entries.slice(at, at + BATCH).map(ready))
    await database.close()
    await stage.run('one')
    const { origin } = (await document<JournalHead>(stage.path('one'), 'journal/head'))!
    const key = keyOfOrigin(origin, 'plain')!
    await writeFile(stage.path('key'), formatVerifierKey(key))
    const [url, token] = await Promise.all([paths.api, paths.apiToken].map((file) => readFile(file, 'utf8')))
    const prefix = `${url!.trim()}/tlog/${origin.split('/').at(-1)}/`
    const args = ['-ui=false', '-public_key', stage.path('key'), '-bearer_token', token!.trim()]
    const { stderr } = await promisify(execFile)(stage.path('bin', 'fsck'), [...args, '-storage_url', prefix])
    expect(stderr).to.match(/Successfully fsck'd log with size \d{6}/)
  })
})

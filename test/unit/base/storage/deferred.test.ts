import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { openDatabase, type Database } from '../../../../node/base/storage/database.ts'
import { DeferredWrites } from '../../../../node/base/storage/deferred.ts'
import { temporaryParent } from '../../../../node/base/storage/temporary.ts'
import { until } from '../../../helpers/until.ts'

const LATER = { sync: false }
const VALUE = Buffer.alloc(100, 1)

describe('deferred writes', () => {
  let directory: string
  let database: Database
  const open = (delayMs = 60_000) => new DeferredWrites(database, { delayMs, bytes: 1000 }).sublevel('rows')
  const stored = () => Array.fromAsync(database.sublevel('rows').keys(), (key) => Buffer.from(key).toString())

  beforeEach(async () => {
    directory = await mkdtemp(join(temporaryParent(), 'k-'))
    database = await openDatabase(directory, { onFatal: () => undefined })
  })
  afterEach(async () => {
    await database.close()
    await rm(directory, { recursive: true })
  })

  it('are read back at once, and only their result is written with the next synced batch', async () => {
    const rows = open()
    await rows.put('0', VALUE)
    for (let at = 1; at <= 500; at++)
      await rows.batch(
        [
          { type: 'put', key: `${at}`, value: VALUE },
          { type: 'del', key: `${at - 1}` },
        ],
        LATER,
      )
    expect([await rows.has('0'), await rows.get('499'), rows.getSync('500')]).to.deep.equal([false, undefined, VALUE])
    expect(await stored()).to.deep.equal(['0'])
    await rows.put('last', VALUE)
    expect(await stored()).to.deep.equal(['500', 'last'])
  })

  it('are written when they exceed their room, and before a listing', async () => {
    const rows = open()
    for (let at = 0; at < 15; at++) await rows.put(`${at}`, VALUE, LATER)
    expect(await stored()).to.have.lengthOf(10)
    expect(await Array.fromAsync(rows.keys())).to.have.lengthOf(15)
  })

  it('are written after their delay', async () => {
    await open(1).put('one', VALUE, LATER)
    await until(() => database.sublevel('rows').getSync('one') !== undefined)
  })
})

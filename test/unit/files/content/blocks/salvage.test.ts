import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { BlockStore } from '../../../../../node/files/content/blocks/index.ts'

const SMALL = 100

describe('a block store whose index is damaged', () => {
  let path: string
  let table: string
  let cids: CID[]
  const open = async () => {
    const store = new BlockStore({ path, quotaBytes: 1e9, maxBlockBytes: 1e6, onStored: () => undefined })
    await store.open()
    return store
  }

  beforeEach(async () => {
    path = await mkdtemp(join(tmpdir(), 'kairos-salvage-'))
    const store = await open()
    await store.checkIfNew(async () => undefined)
    const blocks = [...Array.from({ length: SMALL }, () => randomBytes(5000)), randomBytes(200_000)]
    cids = await Promise.all(
      blocks.map(async (bytes) => store.put(CID.createV1(raw.code, await sha256.digest(bytes)), bytes)),
    )
    await store.close()
    await (await open()).close()
    table = join(
      path,
      'index',
      (await readdir(join(path, 'index'))).find((name) => name.endsWith('.ldb'))!,
    )
  })
  afterEach(() => rm(path, { recursive: true }))

  /** @returns how many small blocks are left */
  async function salvaged(): Promise<number> {
    const store = await open()
    let checks = 0
    for (const _ of [1, 2]) await store.checkIfNew(async () => void checks++)
    const held = await Promise.all(cids.map((cid) => store.has(cid)))
    const small = held.slice(0, SMALL).filter(Boolean).length
    expect({ checks, large: held.at(-1) }).to.deep.equal({ checks: 1, large: true })
    expect(await store.usedBytes()).to.equal(small * 5000 + 200_000)
    await store.close()
    expect(await readdir(path)).not.to.include('index.damaged')
    return small
  }

  it('keeps the small blocks that lie before a cut', async () => {
    await truncate(table, 300_000)
    expect(await salvaged()).to.be.within(55, 60)
  })

  it('keeps the small blocks on both sides of a hole', async () => {
    await writeFile(table, (await readFile(table)).fill(0, 100_000, 112_000))
    expect(await salvaged()).to.be.within(SMALL - 4, SMALL - 2)
  })
})

import assert from 'node:assert/strict'
import type { CID } from 'multiformats/cid'
import { readerOf } from '../../../../../node/extras/files/folders/device/blocks.ts'
import { identityOf, Tree, type TreeChange } from '../../../../../node/extras/files/folders/format/index.ts'
import { Moves } from '../../../../../node/extras/files/folders/sync/moves.ts'
import { Mirror } from '../../../../../node/extras/files/folders/sync/remote.ts'
import { Tree as Paths, type RemoteEntry } from '../../../../../node/extras/files/folders/sync/tree.ts'

const { signal } = new AbortController()
const names = (count: number): string[] => Array.from({ length: count }, (_, index) => `wide/${index}`)
const file = (path: string, size = 1): TreeChange => {
  const pieces = [{ cid: 'bafkqaaa', hash: 'p' }]
  return { path, entry: { kind: 'file', pieces, size, mtimeMs: 0, executable: false, hash: String(size).repeat(64) } }
}

function store() {
  const [blocks, keyring] = [new Map<string, Uint8Array>(), { name: 'wide', identities: [identityOf()] }]
  const cost = { reads: 0, writtenBytes: 0 }
  const get = async (cid: CID) => (cost.reads++, blocks.get(String(cid))!)
  const put = async (cid: CID, bytes: Uint8Array) => {
    cost.writtenBytes += bytes.length
    blocks.set(String(cid), bytes)
  }
  const reader = readerOf(
    () => get,
    () => keyring,
  )
  function follower() {
    const paths = new Paths<RemoteEntry>()
    const mirror = new Mirror(paths, reader)
    return async (root: string) => (await mirror.follow(root, signal), new Map(paths.entries()))
  }
  return { cost, follower, tree: new Tree({ get, put }, keyring) }
}

describe('a wide directory of a folder', () => {
  it('is stored about once, although it takes several commits', async () => {
    const [whole, batched, paths] = [store(), store(), names(4000)]
    await whole.tree.change(
      undefined,
      Array.from(paths, (path) => file(path)),
    )
    const steps = paths.map((path) => ({ do: 'upload', path, file: file(path).entry }))
    let root: string | undefined
    for (const batch of new Moves(steps as never, new Paths<RemoteEntry>()).commits())
      root = await batched.tree.change(
        root,
        Array.from(batch, ({ path }) => file(path)),
      )
    assert.ok(batched.cost.writtenBytes < 1.3 * whole.cost.writtenBytes)
  })

  it('is read again only where it has changed', async () => {
    const { cost, follower, tree } = store()
    const [follow, all] = [follower(), names(600).map((path) => file(path))]
    let root = await tree.change(undefined, all)
    await follow(root)
    for (const change of [file('wide/1', 2), { path: 'wide/2', entry: undefined }, file('wide/3/below')]) {
      root = await tree.change(root, [change])
      cost.reads = 0
      const found = await follow(root)
      assert.ok(cost.reads <= 8, `${cost.reads} blocks were read`)
      assert.deepEqual(found, await follower()(root))
    }
  })

  it('is followed when its parts go, and when it comes back with the same parts', async () => {
    const { follower, tree } = store()
    const [follow, all] = [follower(), names(600).map((path) => file(path))]
    const full = await tree.change(undefined, [...all, file('other')])
    const thinned = await tree.change(
      full,
      Array.from(all.slice(3), ({ path }) => ({ path, entry: undefined })),
    )
    const gone = await tree.change(full, [{ path: 'wide', entry: undefined }, file('another')])
    for (const root of [full, thinned, full, gone, full]) assert.deepEqual(await follow(root), await follower()(root))
  })
})

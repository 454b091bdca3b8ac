import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { Folders } from '../../../../../node/extras/files/folders/device/folders.ts'
import { Joined, readRecords } from '../../../../../node/extras/files/folders/device/joined.ts'
import { refuseFork } from '../../../../../node/extras/files/folders/device/recovery.ts'
import * as format from '../../../../../node/extras/files/folders/format/index.ts'
import { decodeListing } from '../../../../../node/extras/files/folders/format/listing.ts'
import { getDirectory, putDirectory, putFile } from '../../../../../node/extras/files/folders/format/unixfs.ts'
import { StaleContent } from '../../../../../node/extras/files/folders/sync/ports.ts'
import { peerIdOf } from '../../../../../protocols/shared/peer-of-key.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const { checkSuccessor, identityOf, openAsNode, readVersion, Tree, writeAccess, writeVersion } = format
const INVALID = { code: 'E_FOLDER_INVALID' }

/** A folder in memory, with an owner, a writer and a reader. */
async function folder() {
  const stored = new Map<string, Uint8Array>()
  const get = async (cid) => stored.get(String(cid))!
  const put = async (cid, bytes) => void stored.set(String(cid), bytes)
  const roles = ['owner', 'writer', 'reader'] as const
  const [owner, writer, reader] = await Promise.all(roles.map(() => generateKeyPair('Ed25519')))
  const members = [owner, writer, reader].map((key, at) => ({ peerId: peerIdOf(key.publicKey.raw), role: roles[at] }))
  const recovery = identityOf()
  const keyring = { name: 'photos', identities: [identityOf()] }
  const none = { lists: [], hashes: [], recovery: recovery.recipient }
  const access = await writeAccess(put, await format.signingKeyOf(recovery), none, members, keyring)
  const tree = new Tree({ get, put }, keyring)
  const first = await writeVersion(put, owner, { access, tree: await tree.change(undefined, []), counters: {}, at: 1 })
  const file = async (text: string) => {
    const pieces = await format.writePieces(put, keyring, Readable.from([Buffer.from(text)]))
    return { kind: 'file', pieces, size: text.length, mtimeMs: 5, executable: false, hash: hash('sha256', text) }
  }
  const paths = async (cid: string, prefix = ''): Promise<string[]> => {
    const below = (await tree.list(cid)).map(async ([name, entry]) =>
      entry.kind === 'file' ? [prefix + name] : [`${prefix}${name}/`, ...(await paths(entry.cid, `${prefix}${name}/`))],
    )
    return (await Promise.all(below)).flat().sort()
  }
  return { stored, get, put, owner, writer, reader, members, recovery, keyring, access, tree, first, file, paths }
}

describe('the versions of a folder', () => {
  it('open with the recovery key and with each listed node’s key, and with no other', async () => {
    const { get, first, reader, recovery } = await folder()
    const { access } = await readVersion(get, first.cid, first.id)
    assert.equal((await format.openWithKey(get, access, recovery)).name, 'photos')
    assert.equal((await openAsNode(get, access, reader)).name, 'photos')
    await assert.rejects(format.openWithKey(get, access, identityOf()), { code: 'E_FOLDER_KEY' })
    await assert.rejects(openAsNode(get, access, await generateKeyPair('Ed25519')), { code: 'E_FOLDER_DENIED' })
  })

  it('are refused with a reader’s signature, an exchanged tree, or the id of another folder', async () => {
    const { get, put, first, reader } = await folder()
    await assert.rejects(readVersion(get, (await writeVersion(put, reader, first)).cid), { code: 'E_FOLDER_DENIED' })
    const exchanged = (await getDirectory(get, first.cid)).set('tree', await putFile(put, Buffer.from('other')))
    await assert.rejects(readVersion(get, await putDirectory(put, exchanged)), INVALID)
    await assert.rejects(readVersion(get, first.cid, '0'.repeat(64)), INVALID)
  })

  it('accept a new access list only from an owner, and never go back to an older or forked one', async () => {
    const { put, first, access, owner, writer, members, keyring } = await folder()
    await assert.rejects(writeAccess(put, writer, access, members, keyring), INVALID)
    const next = async (parent) =>
      writeVersion(put, owner, { ...parent, access: await writeAccess(put, owner, access, [members[0]], keyring) })
    const second = await next(first)
    checkSuccessor(first, second)
    for (const bad of [first, second, await next(second), await writeVersion(put, writer, { ...second, access })])
      assert.throws(() => checkSuccessor(second, bad), INVALID)
  })

  it("let no writer use up the owner's counter, or add counters", async () => {
    const { put, first, writer } = await folder()
    checkSuccessor(first, await writeVersion(put, writer, first))
    for (const counters of [{ [first.writer]: 2 ** 40 }, { ...first.counters, nobody: 1 }]) {
      const next = await writeVersion(put, writer, { ...first, counters })
      assert.throws(() => checkSuccessor(first, next), INVALID)
    }
  })
})

describe('a device that syncs a folder', () => {
  const { signal } = new AbortController()

  /** The owner's device, with a home cell whose head the test sets, and a version from which the others are removed. */
  async function device() {
    const made = await folder()
    const { get, put, owner, first, access, members, keyring } = made
    const records = new Map<string, Uint8Array>()
    const node = {
      privateKey: owner,
      membership: { self: { ...members[0], cell: 'alpha' } },
      clock: { now: () => 2 },
      store: () => ({ put: async (key, value) => void records.set(key, value), entries: () => records }),
      content: { fetch: () => get, put, local: { hold: () => ({ add: async () => {}, release() {} }) } },
    }
    const home = { version: first.cid, head: async () => ({ version: home.version }), commit: async () => true }
    const record = { id: first.id, cell: 'alpha', name: 'photos', directory: '/', marker: '', lists: access.hashes }
    const rotated = { ...keyring, identities: [identityOf(), ...keyring.identities] }
    const next = await writeAccess(put, owner, access, [members[0]], rotated)
    const unshared = await writeVersion(put, owner, { ...first, access: next })
    return { ...made, node, home, unshared, vault: new Joined({ node, home }, record).vault }
  }

  it('refuses an older access list than one it has seen, also after a restart', async () => {
    const { node, home, first, unshared, vault } = await device()
    home.version = unshared.cid
    await vault.head(signal)
    home.version = first.cid
    await assert.rejects(vault.head(signal), INVALID)
    const [record] = await readRecords(node)
    await assert.rejects(new Joined({ node, home }, record).vault.head(signal), INVALID)
  })

  it('reads the history over several pages, although versions share their times', async () => {
    const rows = Array.from({ length: 2500 }, (_, at) => ({ version: `v${at}`, at: at >> 5 }))
      .slice(10)
      .reverse()
    const history = async (_folder, _signal, { until = Infinity, limit }) =>
      rows.filter(({ at }) => at <= until).slice(0, Math.min(limit, 1000))
    const { home, vault } = await device()
    Object.assign(home, { history })
    assert.deepEqual(
      await Array.fromAsync(vault.history(signal)),
      rows.map(({ version }) => version),
    )
  })

  it('joins a folder of another cell by its name only if every cell has answered', async () => {
    const { node, home, first } = await device()
    const list = async (cell: string) => {
      if (cell === 'asleep') throw new Error('no answer')
      return cell === 'stranger' ? [{ id: first.id, version: first.cid }] : []
    }
    Object.assign(home, { list })
    Object.assign(node.membership, { members: () => [{ cell: 'asleep' }, { cell: 'stranger' }] })
    const [own, directory] = ['node', 'photos'].map((name) => join(tmpdir(), first.id, name))
    Object.assign(node, { network: { libp2p: { getPeers: () => [] } }, chain: { state: { operators: [] } } })
    const folders = new Folders({ node: { ...node, paths: { root: own, data: own, blocks: own } }, home })
    await assert.rejects(folders.join({ name: 'photos', directory }, signal), {
      code: 'E_FOLDER_UNKNOWN',
      hint: /--cell stranger/,
    })
    assert.equal((await folders.find('photos', signal)).id, first.id)
  })

  it('commits nothing that a node which was removed meanwhile could read', async () => {
    const { get, home, keyring, unshared, vault } = await device()
    const change = async () => {
      const ref = await vault.write(Readable.from([Buffer.from('new')]), undefined)
      const facts = { size: 3, mtimeMs: 1, executable: false, hash: hash('sha256', 'new') }
      return { path: 'file', entry: { kind: 'file', ref, ...facts } }
    }
    await vault.head(signal)
    const early = await change()
    home.version = unshared.cid
    const parent = await vault.head(signal)
    await assert.rejects(
      vault.commit(parent, [early], async () => {}, signal),
      StaleContent,
    )
    const { root } = await vault.commit(parent, [await change()], async () => {}, signal)
    const [[, stored]] = await vault.list(root, signal)
    assert.equal(String(await Array.fromAsync(vault.read(stored, signal))), 'new')
    await assert.rejects(new Tree({ get }, keyring).list(root), { code: 'E_FOLDER_KEY' })
  })
})

describe('the choice of a version to recover', () => {
  it('prefers a newer access list to more commits, and leaves forked lists to a person', async () => {
    const { put, first, access, owner, writer, members, keyring } = await folder()
    const unshared = async () =>
      writeVersion(put, owner, { ...first, access: await writeAccess(put, owner, access, [members[0]], keyring) })
    const [current, forked] = [await unshared(), await unshared()]
    const stale = await writeVersion(put, writer, { ...first, counters: { [members[1].peerId]: 1000 } })
    assert.deepEqual([first, stale, current].sort(format.newestFirst), [current, stale, first])
    const offers = (...versions) => versions.map((verified) => ({ version: verified.cid, host: 'b', at: 1, verified }))
    refuseFork(offers(current, stale, first))
    assert.throws(() => refuseFork(offers(current, forked, first)), INVALID)
  })
})

describe('the tree of a folder', () => {
  it('reads only one part of a wide directory for one name', async () => {
    const { tree, file } = await folder()
    const entry = await file('same')
    const root = await tree.change(
      undefined,
      Array.from({ length: 400 }, (_, at) => ({ path: `f${at}`, entry })),
    )
    const names = (await tree.list(root, undefined, ['f7'])).map(([name]) => name)
    assert.ok(names.includes('f7') && names.length < 50, `${names.length} names`)
    assert.equal((await tree.list(root)).length, 400)
  })

  it('applies changes in order, keeps odd names, and stores no name or content in the clear', async () => {
    const { stored, tree, file, paths } = await folder()
    const entry = await file('planted content')
    const odd = ' planted\\n name\n'
    const set = (path: string) => ({ path, entry })
    const remove = (path: string) => ({ path, entry: undefined })
    const directory = (path: string) => ({ path, entry: { kind: 'directory' } })
    const one = await tree.change(undefined, ['a/b/c', 'a/d', 'e/f', 'g', 'h', odd].map(set))
    const changes = [remove('a'), set('a/x'), directory('e'), directory('g'), remove('h/i'), remove('no/such')]
    assert.deepEqual(await paths(await tree.change(one, changes)), [odd, 'a/', 'a/x', 'e/', 'e/f', 'g/', 'h'])
    assert.ok(!Buffer.concat([...stored.values()]).includes('planted'))
    await assert.rejects(tree.change(one, [set('a/../b')]), INVALID)
    await assert.rejects(tree.change(one, [set(`${'a/'.repeat(64)}b`)]), { code: 'E_FOLDER_LIMIT' })
  })

  inFull.it('rewrites less than 128 KiB for one edit in a wide directory', async () => {
    const { stored, tree, file, paths } = await folder()
    const entry = await file('old')
    const names = Array.from({ length: 3000 }, (_, index) => `file-${index}`)
    const wide = await tree.change(
      undefined,
      names.map((path) => ({ path, entry })),
    )
    const before = stored.size
    const edited = await tree.change(wide, [{ path: 'file-7', entry: await file('new') }])
    assert.ok(Buffer.concat([...stored.values()].slice(before)).length < 131_072)
    assert.deepEqual(await paths(edited), names.toSorted())
    const removals = names.slice(1).map((path) => ({ path, entry: undefined }))
    assert.deepEqual(await paths(await tree.change(edited, removals)), ['file-0'])
  })

  it('refuses a listing with a parent directory, a separator or a name twice', () => {
    const lines = (...names: string[]) => Buffer.from(names.map((name) => `directory/bafy/${name}/0\n`).join(''))
    assert.equal(decodeListing(lines('a', 'b')).entries.size, 2)
    for (const names of [['..'], ['.'], ['a/b'], ['a\0'], ['a', 'a']])
      assert.throws(() => decodeListing(lines(...names)), INVALID)
  })
})

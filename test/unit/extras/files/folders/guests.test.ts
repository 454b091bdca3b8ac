import assert from 'node:assert/strict'
import { createCipheriv, hash } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { piecesOf } from '../../../../../node/extras/files/folders/device/blocks.ts'
import { changeAccess, setRole } from '../../../../../node/extras/files/folders/device/sharing.ts'
import { Vault } from '../../../../../node/extras/files/folders/device/vault.ts'
import { identityOfNode } from '../../../../../node/extras/files/folders/format/access.ts'
import { identityIn } from '../../../../../node/base/age/age-keys.ts'
import { decrypt } from '../../../../../node/base/age/age.ts'
import { secretOfSeed } from '../../../../../node/extras/files/folders/format/guest-keys.ts'
import * as format from '../../../../../node/extras/files/folders/format/index.ts'
import { encodeListing } from '../../../../../node/extras/files/folders/format/listing.ts'
import { putEncrypted } from '../../../../../node/extras/files/folders/format/sealed.ts'
import { getFile, putDirectory, putFile } from '../../../../../node/extras/files/folders/format/unixfs.ts'
import { StaleContent } from '../../../../../node/extras/files/folders/sync/ports.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { IS_SAMPLE } from '../../../../helpers/seeds.ts'

const { signal } = new AbortController()
const INTRO = 'age-encryption.org/v1\n'
const noise = (bytes) => createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(bytes))
const sizeOf = (blocks) => blocks.reduce((sum, { length }) => sum + length, 0)

/** A folder in memory whose devices run the real vault. `desk` owns it, and `laptop` is of its home cell. */
async function folder() {
  const stored = new Map()
  const get = async (cid) => stored.get(String(cid)) ?? Promise.reject(new CodedError('E_CONTENT_NOT_FOUND', 'lost'))
  const put = async (cid, bytes) => void stored.set(String(cid), Buffer.from(bytes))
  const [cells, releases] = [new Map(), new Map()]
  const home = {
    version: '',
    reports: [],
    /** It runs once, just before the next commit arrives. */
    overtake: undefined,
    head: async () => ({ version: home.version }),
    devices: async () => [home.reports],
    async commit(_, { base, version }) {
      const { overtake } = home
      home.overtake = undefined
      await overtake?.()
      return base === home.version && Boolean((home.version = version))
    },
  }
  const recovery = format.identityOf()
  const deviceIn = async (cell) => {
    const privateKey = await generateKeyPair('Ed25519')
    const peerId = privateKey.publicKey.toString()
    cells.set(peerId, { cell })
    releases.set(peerId, { version: '0.10.0' })
    const node = {
      privateKey,
      membership: { self: { peerId, cell: 'home' }, recall: (id) => cells.get(id), member() {}, isRevoked() {} },
      network: { status: (id) => releases.get(id), connect: () => Promise.reject(new Error('it is off')) },
      clock: { now: () => 1 },
      content: { fetch: () => get, put, local: { hold: () => ({ add: async () => {}, release() {} }) } },
    }
    return { peerId, node, home, vault: undefined }
  }
  const [desk, laptop, ann, bob] = await Promise.all(['home', 'home', 'away', 'away'].map(deviceIn))
  const keyring = { name: 'papers', identities: [format.identityOf()] }
  const none = { lists: [], hashes: [], recovery: recovery.recipient }
  const owner = { peerId: desk.peerId, role: 'owner' }
  const access = await format.writeAccess(put, await format.signingKeyOf(recovery), none, [owner], keyring)
  const tree = await new format.Tree({ get, put }, keyring).change(undefined, [])
  const first = await format.writeVersion(put, desk.node.privateKey, { access, tree, counters: {}, at: 1 })
  home.version = first.cid
  for (const device of [desk, laptop, ann, bob]) device.vault = new Vault(device, { id: first.id, cell: 'home' })

  const entryOf = async ({ vault }, content, previous?) => {
    const bytes = Buffer.from(content)
    const ref = await vault.write(ReadableStream.from([bytes]), bytes.length, previous)
    return { kind: 'file', ref, size: bytes.length, mtimeMs: 1, executable: false, hash: hash('sha256', bytes) }
  }
  const commit = async ({ vault }, changes) => vault.commit(await vault.head(signal), changes, async () => {}, signal)
  const filesOf = async ({ vault }, root?, prefix = '') => {
    const found = {}
    for (const [name, entry] of await vault.list(root ?? (await vault.head(signal)).root, signal))
      if (entry.kind === 'file') found[prefix + name] = entry
      else Object.assign(found, await filesOf({ vault }, entry.ref, `${prefix}${name}/`))
    return found
  }
  const read = async ({ vault }, file) => Buffer.concat(await Array.fromAsync(vault.read(file, signal)))
  const save = async (device, files) => {
    const [before, changes] = [await filesOf(device), []]
    for (const [path, content] of Object.entries(files))
      changes.push({ path, entry: content === null ? undefined : await entryOf(device, content, before[path]) })
    return commit(device, changes)
  }
  const textsOf = async (device, root?) => {
    const files = Object.entries(await filesOf(device, root))
    return Object.fromEntries(
      await Promise.all(files.map(async ([path, file]) => [path, `${await read(device, file)}`])),
    )
  }
  const share = ({ peerId }, role) => setRole(desk, desk.vault, { peerId, role }, signal)

  /** Tries every key that it has or finds on every age file in every block. @returns the markers that it could read */
  async function markersFor(key) {
    const [identities, payloadKeys, seen] = [[key], new Set(), [...stored.values()]]
    const closed = new Set()
    const collect = (value) => {
      if (!(value instanceof Uint8Array)) return value && typeof value === 'object' && Object.values(value).map(collect)
      const head = Buffer.from(value.subarray(0, 4096)).toString('latin1')
      if (!head.startsWith(INTRO)) return Promise.try(() => collect(dagCbor.decode(value))).catch(() => {})
      closed.add(value)
      for (const [word] of head.matchAll(/[\w-]{200,}/g)) collect(Buffer.from(word, 'base64url'))
    }
    for (const cid of stored.keys()) collect(await getFile(get, cid).catch(() => undefined))
    const tried = new Map()
    for (let count = -1; count !== closed.size;) {
      count = closed.size
      for (const file of closed)
        for (const one of [...identities, ...payloadKeys]) {
          if (tried.getOrInsert(file, new Set()).size === tried.get(file).add(one).size) continue
          const plain = await Promise.try(decrypt, file, typeof one === 'string' ? one : [one]).catch(() => undefined)
          if (plain === undefined) continue
          closed.delete(file)
          seen.push(plain)
          if (plain.length === 32) identities.push(format.identityOf(plain), format.identityOf(secretOfSeed(plain)))
          for (const [line] of String(plain).matchAll(/AGE-SECRET-KEY-\w+/g)) identities.push(identityIn(line))
          for (const [, found] of String(plain).matchAll(/_k([\w-]{43})(?=[ \n]|-private)/g)) payloadKeys.add(found)
          break
        }
    }
    return [...new Set(seen.flatMap((bytes) => bytes.toString('latin1').match(/MARK-[a-z-]+/g) ?? []))].sort()
  }
  const markersOf = ({ node }) => markersFor(identityOfNode(node.privateKey))
  const helpers = { entryOf, commit, filesOf, read, save, textsOf, share, markersFor, markersOf }
  return { stored, get, put, home, cells, releases, recovery, desk, laptop, ann, bob, ...helpers }
}

describe('a guest of a folder that has all its blocks', function () {
  this.timeout(60_000)

  it('finds nothing of the time before its invitation, while the owner’s devices and keys find everything', async () => {
    const { put, recovery, desk, laptop, ann, bob, save, commit, filesOf, share, textsOf, ...made } = await folder()
    const { markersOf, markersFor } = made
    await save(desk, { 'MARK-dir/MARK-name': 'MARK-deleted', 'a/notes': 'MARK-draft', 'MARK-old-name': 'MARK-kept' })
    await putFile(put, format.sealLabel(desk.vault.opened.keyring, 'MARK-linked', 1))
    const moved = (await filesOf(desk))['MARK-old-name']
    await commit(desk, [{ path: 'b/c/kept', entry: moved }])
    await save(desk, { 'MARK-dir': null, 'MARK-old-name': null, 'a/notes': 'MARK-final' })
    await share(ann, 'writer')
    assert.deepEqual(await textsOf(ann), { 'a/notes': 'MARK-final', 'b/c/kept': 'MARK-kept' })
    const forAnn = await save(ann, { letter: 'MARK-between' })
    await save(ann, { letter: null, 'a/notes': 'MARK-last' })
    await share(bob, 'reader')
    await share(laptop, 'writer')
    const further = format.identityOf()
    const entry = { peerId: format.peerIdOfKey(further), role: 'reader', mark: format.markOf(further, 'id', 1) }
    await changeAccess(desk, desk.vault, ({ members }) => ({ members: [...members, entry] }), signal)

    assert.deepEqual(await textsOf(bob), { 'a/notes': 'MARK-last', 'b/c/kept': 'MARK-kept' })
    assert.deepEqual(await markersOf(bob), ['MARK-kept', 'MARK-last'])
    const sinceAnn = ['MARK-between', 'MARK-final', 'MARK-kept', 'MARK-last']
    assert.deepEqual(await markersOf(ann), sinceAnn)
    await ann.vault.head(signal)
    assert.equal((await textsOf(ann, forAnn.root)).letter, 'MARK-between')
    const all = [
      ...sinceAnn,
      ...'deleted dir draft linked name old-name'.split(' ').map((word) => `MARK-${word}`),
    ].sort()
    for (const device of IS_SAMPLE ? [] : [desk, laptop]) assert.deepEqual(await markersOf(device), all)
    for (const key of IS_SAMPLE ? [recovery] : [recovery, further]) assert.deepEqual(await markersFor(key), all)
  })

  it('finds nothing of the time between its removal and its return, until it becomes an owner', async () => {
    const { desk, ann, save, share, textsOf, markersOf } = await folder()
    await share(ann, 'reader')
    await save(desk, { first: 'MARK-first' })
    await share(ann, undefined)
    const between = await save(desk, { first: null, secret: 'MARK-secret', stays: 'MARK-stays' })
    await save(desk, { secret: null })
    await share(ann, 'reader')
    await share(ann, 'writer')
    assert.deepEqual(await textsOf(ann), { stays: 'MARK-stays' })
    assert.deepEqual(await markersOf(ann), ['MARK-first', 'MARK-stays'])
    await share(ann, 'owner')
    await ann.vault.head(signal)
    assert.equal((await textsOf(ann, between.root)).secret, 'MARK-secret')
  })

  it('is also a reader of the home cell, and a writer that the owner does not know yet', async () => {
    const { cells, desk, laptop, ann, save, share, markersOf } = await folder()
    await save(desk, { old: 'MARK-old' })
    await save(desk, { old: null })
    cells.delete(ann.peerId)
    await share(laptop, 'reader')
    await share(ann, 'writer')
    for (const device of [laptop, ann]) assert.deepEqual(await markersOf(device), [])
    cells.set(ann.peerId, { cell: 'home' })
    for (const device of [laptop, ann]) {
      await share(device, 'writer')
      assert.deepEqual(await markersOf(device), ['MARK-old'])
    }
  })

  it('gets no key for a piece or a directory of the past that it links into the tree', async () => {
    const { get, put, desk, ann, bob, save, filesOf, share, markersOf } = await folder()
    const past = await save(desk, { 'MARK-name': 'MARK-content' })
    const file = (await filesOf(desk))['MARK-name']
    await save(desk, { 'MARK-name': null })
    await share(ann, 'writer')
    const { version, keyring } = await ann.vault.open(signal)
    const planted = { ...file, pieces: piecesOf(file) }
    const entries = new Map(Object.entries({ planted, old: { kind: 'directory', cid: past.root, files: 1 } }))
    const list = await putEncrypted(put, keyring, encodeListing({ entries, parts: new Map() }))
    const tree = await putDirectory(put, [['list.age', list]])
    await ann.vault.amend(version, async () => ({ access: version.access, tree }), signal)
    await desk.vault.head(signal)
    await assert.rejects(desk.vault.listChanges(past.root, signal), { code: 'E_FOLDER_KEY' })
    await assert.rejects(format.writeLink({ get, put }, desk.vault.opened.keyring, 'x', planted), /does not open/)
    await share(bob, 'reader')
    for (const guest of [ann, bob]) assert.deepEqual(await markersOf(guest), [])
  })
})

describe('the invitation of a guest', () => {
  inFull.it('stores no content again, and lets the guest edit a large file at the same cuts', async () => {
    const { stored, desk, ann, save, share, filesOf, read } = await folder()
    const large = noise(12 * 1_048_576)
    const wide = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`wide/${at}`, `file ${at}`]))
    await save(desk, { large, ...wide })
    const added = async (change) => {
      const before = stored.size
      await change()
      return sizeOf([...stored.values()].slice(before))
    }
    assert.ok((await added(() => share(ann, 'writer'))) < 200_000)
    const files = await filesOf(ann)
    assert.ok((await read(ann, files.large)).equals(large))
    assert.equal(`${await read(ann, files['wide/299'])}`, 'file 299')
    const edited = Buffer.concat([Buffer.from('inserted'), large])
    assert.ok((await added(() => save(ann, { large: edited }))) < 4.5 * 1_048_576)
    for (const device of [ann, desk]) assert.ok((await read(device, (await filesOf(device)).large)).equals(edited))
  })

  it('includes a change that overtakes it', async () => {
    const { home, desk, laptop, ann, save, share, textsOf } = await folder()
    await share(laptop, 'writer')
    await save(desk, { 'a/one': 'one', 'b/two': 'two' })
    home.overtake = () => save(laptop, { 'b/three': 'three' })
    await share(ann, 'reader')
    assert.deepEqual(await textsOf(ann), { 'a/one': 'one', 'b/two': 'two', 'b/three': 'three' })
  })

  it('makes a writer that it overtakes prepare its change again, which would lack the keys', async () => {
    const { home, desk, laptop, ann, save, commit, filesOf, share } = await folder()
    await share(laptop, 'writer')
    await save(desk, { one: 'one' })
    const copy = [{ path: 'copy', entry: (await filesOf(laptop)).one }]
    home.overtake = () => share(ann, 'reader')
    assert.equal(await commit(laptop, copy), undefined)
    await assert.rejects(commit(laptop, copy), StaleContent)
  })

  it('changes nothing if a piece is lost or the commit fails', async () => {
    const { stored, home, desk, ann, save, filesOf, share, textsOf } = await folder()
    const { id } = await save(desk, { one: 'one' })
    const [{ cid }] = piecesOf((await filesOf(desk)).one)
    const piece = stored.get(cid)
    stored.delete(cid)
    await assert.rejects(share(ann, 'reader'), /cannot be read, so nothing was shared/)
    stored.set(cid, piece)
    home.overtake = () => Promise.reject(new Error('killed'))
    await assert.rejects(share(ann, 'reader'), /killed/)
    assert.equal(home.version, id)
    await share(ann, 'reader')
    assert.deepEqual(await textsOf(ann), { one: 'one' })
  })

  it('waits for the owners and the guest to leave release 0.9.0', async () => {
    const { home, releases, laptop, ann, bob, share } = await folder()
    await share(laptop, 'owner')
    const refused = async (device, role, message) => {
      const before = home.version
      await assert.rejects(share(device, role), { code: 'E_MEMBER_OUTDATED', message })
      assert.equal(home.version, before)
    }
    releases.set(laptop.peerId, { version: '0.9.0' })
    await refused(ann, 'reader', /runs release 0.9.0/)
    releases.delete(laptop.peerId)
    home.reports = [{ peerId: laptop.peerId, report: {} }]
    await refused(ann, 'reader', /cannot be reached/)
    home.reports = [{ peerId: laptop.peerId, report: { format: 2 } }]
    releases.set(bob.peerId, { version: '0.9.0' })
    await refused(bob, 'reader', /runs release 0.9.0/)
    await share(ann, 'reader')
    await refused(bob, 'owner', /runs release 0.9.0/)
  })
})

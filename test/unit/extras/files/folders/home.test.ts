import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import {
  applyEntry,
  CORE_COMMANDS,
  createCommandTable,
  initialState,
  pinOf,
  pins,
} from '../../../../../consensus/cell-state/index.ts'
import { linksOf } from '../../../../../node/files/content/pins/links.ts'
import {
  identityOf,
  linkRootCodec,
  signingKeyOf,
  writeAccess,
  writeVersion,
} from '../../../../../node/extras/files/folders/format/index.ts'
import { putBlock, putDirectory, putFile } from '../../../../../node/extras/files/folders/format/unixfs.ts'
import { createClient } from '../../../../../node/extras/files/folders/home/client.ts'
import {
  COMMANDS,
  folderLinks,
  folderRetention,
  folders,
  listOpenings,
} from '../../../../../node/extras/files/folders/home/commands.ts'
import { buildDeltas } from '../../../../../node/extras/files/folders/home/deltas.ts'
import { Draft } from '../../../../../consensus/cell-state/draft.ts'
import { holdBack } from '../../../../../consensus/cell-state/unconfirmed.ts'
import { DeviceReports } from '../../../../../node/extras/files/folders/home/device-reports.ts'
import { Links } from '../../../../../node/extras/files/folders/home/links.ts'
import { Pruning } from '../../../../../node/extras/files/folders/home/pruning.ts'
import { DAY_MS } from '../../../../../node/extras/files/folders/home/records.ts'
import { HomeServer } from '../../../../../node/extras/files/folders/home/server.ts'
import { SharedBlocks } from '../../../../../node/extras/files/folders/home/shared-blocks.ts'
import { Upkeep } from '../../../../../node/extras/files/folders/home/upkeep.ts'
import { COMMANDS as HOSTING, holds } from '../../../../../node/extras/files/hosting/commands.ts'
import { editTenant } from '../../../../../node/extras/files/hosting/tenant-edit.ts'
import { Host } from '../../../../../node/extras/files/hosting/host.ts'
import { answers } from '../../../../../node/extras/files/folders/home/schemas.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { NEVER } from '../../../../helpers/content/pin-fixtures.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'

const TABLE = createCommandTable<any>([...CORE_COMMANDS, ...COMMANDS, ...HOSTING])
const KEYS = await Promise.all([1, 2, 3, 4].map((n) => generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(n))))
const [OWNER, WRITER, READER, STRANGER] = KEYS.map((key) => ({ key, peerId: peerIdFromPrivateKey(key).toString() }))
const MEMBERS = [
  { peerId: OWNER.peerId, role: 'owner' },
  { peerId: WRITER.peerId, role: 'writer' },
  { peerId: READER.peerId, role: 'reader' },
]
const nameOf = (cid) => Buffer.from(cid.multihash.bytes).toString('hex')
const failureOf = (work) => work.then(() => 'it was allowed', codeOf)

/** A full node with the real state machine, a store in memory, and one host. */
class Home {
  state = initialState()
  now = 1_000_000
  isHeld = true
  hostState = 'held'
  isLeader = true
  readonly blocks = new Map()
  readonly limits = new Map()
  readonly revoked = new Set()
  readonly unsent = new Set()
  readonly sent = []
  readonly listeners = new Set<any>()
  readonly put = async (cid, bytes) => void this.blocks.set(nameOf(cid), bytes)
  readonly hosted = new Map()
  readonly store = new MemorySublevel()
  readonly node: any = {
    cellState: this,
    store: () => this.store,
    chain: { state: { operators: [] } },
    network: { libp2p: { peerId: peerIdFromPrivateKey(OWNER.key), getPeers: () => [] } },
    clock: steadyClock(() => this.now),
    membership: {
      self: { peerId: OWNER.peerId, cell: 'alpha' },
      member: () => ({ cell: 'beta' }),
      limitOf: (peerId) => this.limits.get(peerId),
      isRevoked: (peerId) => this.revoked.has(peerId),
    },
    content: {
      put: this.put,
      endPush: () => undefined,
      fetch: () => async (cid) => this.blocks.get(nameOf(cid)) ?? expect.fail(`${cid} is lost`),
      space: async () => ({ freeBytes: 1e9, totalBytes: 1e9 }),
      stored: async (cid) => this.blocks.get(nameOf(cid)),
      sizeOf: async (cid) => this.blocks.get(nameOf(cid))?.length,
      isHeldBy: async (_peer, cid) => !this.unsent.has(String(cid)),
      has: async (cid) => this.blocks.has(nameOf(cid)),
      local: {
        stat: async () => ({ pins: { failed: 0, pinning: 0 } }),
        onDamaged: () => undefined,
        damaged: () => undefined,
        get: async () => ({ state: this.isHeld ? 'pinned' : 'pinning' }),
        isPinned: async () => this.isHeld,
        isStored: async (cid) => this.blocks.has(nameOf(cid)),
        hold: () => ({ add: async () => undefined, release: () => undefined }),
      },
    },
    operations: {
      repo: { async *gc() {} },
      pins: {
        status: async () => ({ copies: [{ peerId: OWNER.peerId, status: this.isHeld ? 'pinned' : 'pinning' }] }),
      },
    },
    load: async () => ({
      own: () => ({ origin: 'https://home.example' }),
      allowance: async () => undefined,
      keep: async (host, wanted) => {
        this.sent.push(wanted)
        return this.hosted.set(host, { host, state: this.hostState }).get(host)
      },
      copies: async ([subject]) => ({ [subject]: [...this.hosted.values()] }),
      release: async (host) => this.hosted.delete(host),
    }),
  }
  readonly shared = new SharedBlocks(this.node, NEVER)
  readonly links = new Links(this.node, this.shared)
  readonly server = new HomeServer(
    { node: this.node, isShared: this.shared.isSharedWith.bind(this.shared) },
    NEVER,
    this.links,
    new DeviceReports(this.node),
    this.shared,
  )
  readonly client = createClient(this.node, this.server)
  readonly upkeep = new Upkeep(this.node, (id) => this.links.sweep(id))
  readonly pruning = new Pruning(this.node)
  head
  folder

  static async withFolder() {
    const [home, recovery] = [new Home(), identityOf()]
    await home.submit({ type: 'member-join', peerId: OWNER.peerId, incarnation: new Uint8Array(16) })
    const before = { lists: [], hashes: [], recovery: recovery.recipient }
    home.head = { access: await home.list(await signingKeyOf(recovery), before, MEMBERS), counters: {} }
    const first = await home.version(OWNER, ['first'])
    home.folder = { id: first.id, cell: 'alpha' }
    await home.client.commit(home.folder, { base: null, version: first.cid, hosts: ['beta'] }, NEVER)
    home.head = first
    return home
  }

  get tree() {
    return this.state.tree
  }

  async read() {}

  subscribe(listener, onReplaced) {
    this.listeners.add(onReplaced)
    return () => this.listeners.delete(onReplaced)
  }

  async submit({ type, ...fields }: any) {
    const index = this.state.applied.index + 1
    const session = { client: 'c', opened: 0, sequence: index }
    const data = TABLE.codec.encode({
      v: TABLE.versionOf(type),
      id: `c${index}`,
      session,
      time: this.now,
      type,
      ...fields,
    })
    const { state, result } = applyEntry(this.state, { index, term: 1, kind: 'normal', data }, undefined, TABLE)
    this.state = state
    if (!result.ok) throw new CodedError(result.code, type)
    for (const listener of this.listeners) listener()
  }

  list(signer, before, members) {
    return writeAccess(this.put, signer, before, members, { name: 'photos', identities: [identityOf()] })
  }

  file(text) {
    return putFile(this.put, Buffer.from(text))
  }

  async version({ key }, texts, access = this.head.access) {
    const files = await Promise.all(texts.map(async (text) => [text, await this.file(text)]))
    const tree = await putDirectory(this.put, [['below', await putDirectory(this.put, files)]])
    return writeVersion(this.put, key, { access, tree, counters: this.head.counters, at: 0 })
  }

  async send({ peerId }, version, base = this.head.cid) {
    const request = { op: 'commit', id: this.folder.id, base, version: version.cid, hosts: [] }
    const commit = await this.server.answer(request, peerId, NEVER)
    if (commit === 'committed') this.head = version
    return commit
  }

  async save(...texts) {
    expect(await this.send(WRITER, await this.version(WRITER, texts))).to.equal('committed')
    return this.head.cid
  }

  /** Lets time pass, runs the leader's work, and removes every block that no pin reaches. */
  async pass(days) {
    this.now += days * DAY_MS + 60_000
    this.upkeep.begin(NEVER)
    await this.upkeep.idle()
    expect(this.upkeep.checks().filter(({ ok }) => !ok)).to.deep.equal([])
    const kept = new Set([...pins(this.tree)].flatMap(({ cid }) => this.below(CID.parse(cid))))
    for (const name of this.blocks.keys()) if (!kept.has(name)) this.blocks.delete(name)
  }

  below(cid) {
    const bytes = this.blocks.get(nameOf(cid))
    return bytes === undefined ? [undefined] : [nameOf(cid), ...linksOf(cid, bytes).flatMap((link) => this.below(link))]
  }

  isWhole(version) {
    return !this.below(CID.parse(version)).includes(undefined)
  }

  async history(page = {}) {
    return (await this.client.history(this.folder, NEVER, page)).map(({ version }) => version)
  }
}

describe('the home cell of a folder', () => {
  let home: Home
  beforeEach(async () => {
    home = await Home.withFolder()
  })

  it('takes one of two commits on the same base, and accepts a repeat of the winner', async () => {
    const base = home.head.cid
    const versions = [await home.version(OWNER, ['a']), await home.version(WRITER, ['b'])]
    const outcomes = await Promise.all([home.send(OWNER, versions[0], base), home.send(WRITER, versions[1], base)])
    expect(outcomes).to.have.members(['committed', 'lost'])
    expect(await home.send(home.head === versions[0] ? OWNER : WRITER, home.head, base)).to.equal('committed')
    expect(await home.history()).to.deep.equal([home.head.cid, base])
  })

  it('wakes a watcher when the head changes', async () => {
    const watching = home.client.watch(home.folder, home.head.cid, NEVER)
    const version = await home.save('next')
    await watching
    expect(await home.client.head(home.folder, NEVER)).to.deep.include({ version, hosts: ['beta'] })
  })

  it('gives each node only what its role allows', async () => {
    const ask = ({ peerId }, op, fields = {}) =>
      failureOf(home.server.answer({ op, id: home.folder.id, ...fields }, peerId, NEVER))
    expect(await ask(READER, 'head')).to.equal('it was allowed')
    expect(await ask(STRANGER, 'head')).to.equal('E_FOLDER_DENIED')
    expect(await ask(WRITER, 'remove')).to.equal('E_FOLDER_DENIED')
    expect(await ask(WRITER, 'hosts', { hosts: [] })).to.equal('E_FOLDER_DENIED')
    expect(await failureOf(home.send(READER, await home.version(READER, ['x'])))).to.equal('E_FOLDER_DENIED')
    expect(await failureOf(home.send(WRITER, await home.version(OWNER, ['x'])))).to.equal('E_FOLDER_INVALID')
    const foreign = { id: 'a'.repeat(64), base: null, version: home.head.cid, hosts: [] }
    expect(await ask(STRANGER, 'commit', foreign)).to.equal('E_FOLDER_DENIED')
  })

  it('refuses an unshared writer, and a version under the list before', async () => {
    const { access } = home.head
    await home.send(OWNER, await home.version(OWNER, [], await home.list(OWNER.key, access, MEMBERS.slice(0, 1))))
    expect(await failureOf(home.send(WRITER, await home.version(WRITER, [], access)))).to.equal('E_FOLDER_DENIED')
    expect(await failureOf(home.send(OWNER, await home.version(OWNER, [], access)))).to.equal('E_FOLDER_INVALID')
  })

  it('keeps every version for 30 days, and releases older ones only behind a held checkpoint', async () => {
    const first = home.head.cid
    const second = await home.save('first', 'second')
    await home.pass(1)
    const later = [await home.save('second', 'third'), await home.save('first')]
    await home.pass(29)
    expect([first, second, ...later].map((version) => home.isWhole(version))).not.to.include(false)
    home.isHeld = false
    await home.pass(2)
    expect(home.isWhole(first)).to.equal(true)
    home.isHeld = true
    await home.pass(0)
    expect([first, second, ...later].map((version) => home.isWhole(version))).to.deep.equal([false, true, true, true])
    expect(await home.history()).to.deep.equal([later[1], later[0], second])
    await home.pass(400)
    expect([...pins(home.tree)].map(({ cid }) => cid)).to.deep.equal([later[1]])
  })

  it('releases a delta that another member holds only when the next one can be read', async () => {
    const [{ cid, revision }] = pins(home.tree)
    await home.save('first', 'second')
    await home.submit({ type: 'member-join', peerId: WRITER.peerId, incarnation: new Uint8Array(16) })
    const next = pins(home.tree).find((pin) => pin.cid !== cid)
    await home.submit({ type: 'pin-move', cid, revision, add: [WRITER.peerId], drop: [] })
    expect(next.allocations).to.deep.equal([OWNER.peerId])
    home.blocks.delete(nameOf(CID.parse(await home.file('first'))))
    await home.pass(0)
    expect([...pins(home.tree)]).to.have.length(2)
    await home.file('first')
    await home.pass(0)
    expect([...pins(home.tree)].map((pin) => pin.cid)).to.deep.equal([next.cid])
  })

  for (const [copy, fate] of [
    ['whole', 'drops'],
    ['damaged', 'retains'],
  ])
    it(`as a host, ${fate} a delta that another member holds if the next one is ${copy}`, async () => {
      const [{ cid }] = pins(home.tree)
      await home.save('first', 'second')
      const next = pins(home.tree).find((pin) => pin.cid !== cid).cid
      const tenants: any = { edit: (cell, plan) => editTenant({ state: home as any, self: OWNER.peerId }, cell, plan) }
      await tenants.edit('beta', (edit) => {
        const counts = { spaceBytes: 1, usedBytes: 0, roots: 0, retainMs: DAY_MS, endsAt: null, dueAt: null }
        edit.tenant = { ...counts, revision: '', added: '', freed: '' }
        for (const root of [cid, next]) edit.hold('folder:1', root, OWNER.peerId)
      })
      const { revision } = pinOf(home.tree, cid)
      await home.submit({ type: 'member-join', peerId: WRITER.peerId, incarnation: new Uint8Array(16) })
      await home.submit({ type: 'pin-move', cid, revision, add: [WRITER.peerId], drop: [] })
      if (copy === 'damaged') home.blocks.delete(nameOf(CID.parse(await home.file('first'))))
      home.node.content.fetching = home.node.content.fetch
      await new Host(home.node, home as any, tenants, NEVER).release('beta', 'folder:1', [next])
      expect(holds.get(home.tree, `beta/folder:1/${cid}`)?.endsAt).to.equal(
        copy === 'whole' ? undefined : home.now + DAY_MS,
      )
    })

  inFull.it('thins the history to one version a day, and shows devices no gap', async () => {
    await home.pruning.keep(home.folder.id, { keepMs: 10 * DAY_MS, thinAfterMs: 1.5 * DAY_MS })
    const days = []
    for (let day = 0; day < 5; day++) {
      days.unshift([await home.save(`morning ${day}`), await home.save(`evening ${day}`)].reverse())
      await home.pass(1)
    }
    const kept = [...days[0], ...days[1], days[2][0], days[3][0], days[4][0]]
    expect(await home.history()).to.deep.equal(kept.slice(0, 5))
    expect(await home.history({ withThinned: true })).to.deep.equal(kept)
    expect(await home.history({ until: home.now - 2.5 * DAY_MS, limit: 1 })).to.deep.equal([days[3][0]])
    expect(days.flat().filter((version) => home.isWhole(version))).to.deep.equal(kept)
    expect(await home.shared.isSharedWith(WRITER.peerId, CID.parse(days[3][0]))).to.equal(true)
    await home.pass(8.5)
    expect(await home.history({ withThinned: true })).to.deep.equal([days[0][0], days[1][0], days[2][0]])
    await home.client.remove(home.folder, NEVER)
    await home.pass(0)
    expect(folderRetention.use(home.tree).keys).to.equal(0)
  })

  it('prunes up to a checkpoint or to the head, and only behind a whole copy', async () => {
    const historyBytes = async () => (await home.client.copies(home.folder, NEVER)).history.bytes
    const old = await home.save('x'.repeat(50_000))
    await home.pass(1)
    const [middle, head] = [await home.save('middle'), await home.save('head')]
    home.now += DAY_MS / 2
    expect(await historyBytes()).to.be.within(100_000, 110_000)
    expect((await home.pruning.prune(home.folder.id, DAY_MS, NEVER)).since).to.equal(undefined)
    await home.pruning.prune(home.folder.id, DAY_MS / 4, NEVER)
    expect(await home.history()).to.deep.equal([head, middle, old])
    home.isHeld = false
    expect(await home.pruning.prune(home.folder.id, undefined, AbortSignal.timeout(100)).catch(() => 'waits')).to.equal(
      'waits',
    )
    expect(await home.history()).to.have.length(3)
    home.isHeld = true
    await home.pruning.prune(home.folder.id, undefined, NEVER)
    await home.pass(0)
    expect([await home.history(), home.isWhole(head), home.isWhole(old), await historyBytes()]).to.deep.equal([
      [head],
      true,
      false,
      0,
    ])
    expect(home.isWhole(await home.save('head', 'later'))).to.equal(true)
  })

  it('counts the 30 days from the end of a doubt about the time', async () => {
    const first = home.head.cid
    home.node.clock.isUnconfirmed = true
    await home.save('second')
    await home.pass(2)
    home.node.clock.isUnconfirmed = false
    for (const days of [60, 29]) await home.pass(days)
    expect(home.isWhole(first)).to.equal(true)
    await home.pass(2)
    expect(home.isWhole(first)).to.equal(false)
  })

  it('finds the version of a given time by its own clock', async () => {
    const [first, until] = [home.head.cid, home.now]
    home.now++
    await home.save('later')
    expect(await home.history({ until, limit: 1 })).to.deep.equal([first])
  })

  inFull.it('keeps one pin for a chain of deltas, and stages a large commit', async () => {
    for (let save = 0; save < 15; save++) await home.save(`save ${save}`)
    await home.pass(0)
    expect([...pins(home.tree)]).to.have.length(1)
    const blocks = Array.from({ length: 20_001 }).fill(CID.parse(home.head.cid))
    const { chain, deltas } = await buildDeltas(undefined, [], { version: home.head.cid, at: 0, blocks })
    expect(deltas).to.have.length(3)
    expect(linksOf(deltas[2].cid, deltas[2].bytes).map(String)).to.include(String(deltas[1].cid))
    expect(chain.tip).to.equal(String(deltas[2].cid))
  })

  it('keeps chains short until the head has many roots', async () => {
    const folder = folders.get(home.tree, home.folder.id)
    const { version } = folder
    const deltasAfter = async (blocks: number, tips: number) => {
      const roots = Array.from({ length: tips }, (_, number) => ({ number, chain: number, cid: version, at: 0 }))
      const before = { ...folder, chain: { ...folder.chain, blocks, deltas: 20 } }
      return (await buildDeltas(before, roots, { version, at: 0, blocks: [CID.parse(version)] })).chain.deltas
    }
    expect([await deltasAfter(99, 31), await deltasAfter(100, 31)]).to.deep.equal([21, 1])
    expect([await deltasAfter(999, 32), await deltasAfter(1000, 32)]).to.deep.equal([21, 1])
  })

  inFull.it('lets an owner remove a writer that has used up the roots', async () => {
    const { revision: _, ...folder } = folders.get(home.tree, home.folder.id)
    const root = { cid: folder.version, chain: null, at: home.now }
    const change = { type: 'folder-change', folderId: home.folder.id, roles: null, pins: [] }
    for (let from = 2; from < 1000; from += 16) {
      const roots = Array.from({ length: 16 }, (_, at) => [from + at, root])
      const { revision } = folders.get(home.tree, home.folder.id)
      await home.submit({ ...change, was: revision, folder: { ...folder, last: from + 15, chain: null }, roots })
    }
    expect(await failureOf(home.save('more'))).to.equal('E_FOLDER_LIMIT')
    const access = await home.list(OWNER.key, home.head.access, [MEMBERS[0]])
    const unshared = await writeVersion(home.put, OWNER.key, { ...home.head, access })
    expect(await home.send(OWNER, unshared)).to.equal('committed')
  })

  it('reports the newest version that a host has whole', async () => {
    const first = home.head.cid
    const copy = async () => (await home.client.copies(home.folder, NEVER)).hosts[0]
    await home.pass(0)
    const second = await home.save('second')
    expect(await copy()).to.include({ state: 'fetching', version: first })
    home.hostState = 'full'
    await home.pass(0)
    expect(await copy()).to.include({ state: 'full', version: first })
    home.hostState = 'held'
    await home.pass(0)
    expect(await copy()).to.include({ state: 'held', version: second })
    expect(home.sent.at(-1).head).to.include({ version: second, sequence: 2 })
  })

  it('ends the copies of a removed folder, and lets its claims expire after 30 days', async () => {
    await home.pass(0)
    await home.client.remove(home.folder, NEVER)
    expect(await home.client.head(home.folder, NEVER)).to.equal(null)
    await home.pass(0)
    expect([home.hosted.size, folders.use(home.tree).keys]).to.deep.equal([0, 0])
    expect([...pins(home.tree)].map(({ expires }) => expires)).to.deep.equal([home.now + 30 * DAY_MS])
  })

  it('claims a root again that was unpinned', async () => {
    const [{ cid }] = pins(home.tree)
    await home.submit({ type: 'pin-unset', cid })
    await home.pass(0)
    expect(home.isWhole(home.head.cid)).to.equal(true)
  })

  it('gives a guest no version and no block from before its invitation, also after thinning', async () => {
    const guest = STRANGER.peerId
    const mayFetch = (cid) => home.shared.isSharedWith(guest, CID.parse(cid))
    const seen = async (until = Number.MAX_SAFE_INTEGER) => {
      const rows = await home.server.answer({ op: 'history', id: home.folder.id, until, limit: 99 }, guest, NEVER)
      return (rows as any[]).map(({ version }) => version)
    }
    const [letter, beach] = [await home.file('letter'), await home.file('beach')]
    await home.pruning.keep(home.folder.id, { keepMs: 10 * DAY_MS, thinAfterMs: DAY_MS })
    const checkpoint = await home.save('letter', 'beach')
    await home.pass(1)
    const hidden = [letter, checkpoint, await home.save('letter', 'beach', 'more'), await home.save('beach')]
    const access = await home.list(OWNER.key, home.head.access, [...MEMBERS, { peerId: guest, role: 'writer' }])
    await home.send(OWNER, await home.version(OWNER, ['beach'], access))
    const [start, later] = [home.head.cid, await home.save('beach', 'news')]
    expect([await seen(), await seen(home.now - 1)]).to.deep.equal([[later, start], []])
    for (const cid of [start, later, beach, await home.file('news')]) expect(await mayFetch(cid)).to.equal(true)
    for (const cid of hidden) expect(await mayFetch(cid)).to.equal(false)
    expect(await home.shared.isSharedWith(OWNER.peerId, CID.parse(letter))).to.equal(true)
    home.unsent.add(letter)
    expect(await failureOf(home.send(STRANGER, await home.version(STRANGER, ['letter'])))).to.equal('E_FOLDER_INVALID')
    for (const _ of [1, 2]) await home.pass(1)
    expect([await seen(), await seen(home.now - 2.5 * DAY_MS)]).to.deep.equal([[later], []])
    const restarted = new SharedBlocks(home.node, NEVER)
    for (const cid of [beach, letter])
      expect(await restarted.isSharedWith(guest, CID.parse(cid))).to.equal(cid === beach)
  })

  it('gives a device of another cell nothing after a restore, until the folder is confirmed', async () => {
    const draft = new Draft(home.tree, 0, 0)
    holdBack(draft, [...listOpenings(home.tree, { cell: 'alpha', founders: [] })], home.now)
    const [confirmed, request] = [home.state, { op: 'head', id: home.folder.id }]
    const tried = async ({ peerId }) => [
      await failureOf(home.server.answer(request, peerId, NEVER)),
      await home.shared.isSharedWith(peerId, CID.parse(home.head.cid)),
    ]
    home.state = { ...confirmed, tree: draft.tree }
    expect(await tried(READER)).to.deep.equal(['E_FOLDER_DENIED', false])
    expect(await tried(OWNER)).to.deep.equal(['it was allowed', true])
    home.state = confirmed
    expect(await tried(READER)).to.deep.equal(['it was allowed', true])
  })

  it('lets a limited member reach the blocks of its folder and no others', async () => {
    const mayFetch = (cid) => home.shared.isSharedWith(WRITER.peerId, CID.parse(cid))
    const other = await home.file('not of the folder')
    home.limits.set(WRITER.peerId, [`folder.sync:${home.folder.id}`])
    await home.save('new')
    expect([await mayFetch(await home.file('new')), await mayFetch(other)]).to.deep.equal([true, false])
    home.unsent.add(other)
    expect(await failureOf(home.save('not of the folder'))).to.equal('E_FOLDER_INVALID')
    home.limits.set(WRITER.peerId, [`folder.sync:${'a'.repeat(64)}`])
    expect(await mayFetch(home.head.cid)).to.equal(false)
    expect(await failureOf(home.save('more'))).to.equal('E_FORBIDDEN')
  })
})

describe('the links of a home cell', () => {
  let home: Home
  let made = 0
  const ask = (request, { peerId } = OWNER) => home.server.answer({ id: home.folder.id, ...request }, peerId, NEVER)
  const listed = async () => (await ask({ op: 'links' }, READER)).map(({ cid }) => cid)
  const read = async (cid, part) => {
    const bytes = await home.links.read(cid, part, NEVER)
    return bytes && Buffer.concat(await Array.fromAsync(bytes)).toString()
  }
  async function draft(piece?: string, lifetimeMs = 3 * DAY_MS) {
    const cid = await home.file(`manifest ${++made}`)
    const pieces = [CID.parse(piece ?? (await home.file('first')))]
    const root = String(await putBlock(home.put, 0x71, linkRootCodec.encode({ manifest: CID.parse(cid), pieces })))
    return { cid, request: { op: 'link', root, label: new Uint8Array(1280), lifetimeMs } }
  }
  async function link(...given: Parameters<typeof draft>) {
    const { cid, request } = await draft(...given)
    await ask(request)
    return cid
  }
  beforeEach(async () => {
    home = await Home.withFolder()
  })

  it('hold a deleted and pruned file until they expire, and are then forgotten with it', async () => {
    const [piece, cid] = [await home.file('first'), await link()]
    await home.save('second')
    await home.pruning.prune(home.folder.id, undefined, NEVER)
    await home.pass(2)
    expect(await read(cid, 0)).to.equal('first')
    expect([await read(cid, 1), await read(piece, 'manifest')]).to.deep.equal([undefined, undefined])
    home.now += DAY_MS
    expect([await read(cid, 'manifest'), await listed()]).to.deep.equal([undefined, []])
    await home.pass(0)
    expect([folderLinks.use(home.tree).keys, home.isWhole(piece)]).to.deep.equal([0, false])
  })

  it('are made only by owners and revoked also by writers, and a repeated request changes nothing', async () => {
    const { cid, request } = await draft()
    for (const node of [WRITER, READER, STRANGER])
      expect(await failureOf(ask(request, node))).to.equal('E_FOLDER_DENIED')
    const first = await ask(request)
    home.now += 1000
    expect(await ask(request)).to.deep.equal(first)
    expect(await failureOf(ask({ op: 'merged', host: 'beta', version: cid }, READER))).to.equal('E_FOLDER_DENIED')
    expect(await failureOf(ask({ op: 'unlink', cid }, READER))).to.equal('E_FOLDER_DENIED')
    expect(await failureOf(ask({ op: 'links' }, STRANGER))).to.equal('E_FOLDER_DENIED')
    await home.links.revoke('f'.repeat(64), cid)
    expect(await listed()).to.deep.equal([cid])
    for (const node of [WRITER, OWNER]) await ask({ op: 'unlink', cid }, node)
    expect([await read(cid, 0), pins(home.tree).some((pin) => pin.cid === request.root)]).to.deep.equal([
      undefined,
      false,
    ])
  })

  it('publish no block that the folder lacks, nor a manifest that a limited member did not send', async () => {
    const foreign = await home.file('of somebody else')
    expect(await failureOf(link(foreign))).to.equal('E_FOLDER_INVALID')
    // The folder has the bytes of this directory as a plain file, and so not what the directory links to.
    const pointer = await putDirectory(home.put, [['', foreign]])
    await home.save(Object.assign(Buffer.from(home.blocks.get(nameOf(CID.parse(pointer)))), { toString: () => 'name' }))
    expect(await failureOf(link(pointer))).to.equal('E_FOLDER_INVALID')
    const { cid, request } = await draft()
    home.limits.set(OWNER.peerId, [`folder.sync:${home.folder.id}`])
    home.unsent.add(cid)
    expect(await failureOf(ask(request))).to.equal('E_FOLDER_INVALID')
    home.unsent.clear()
    await ask(request)
  })

  for (const [event, happen] of Object.entries({
    'their maker is removed from the mesh': async () => home.revoked.add(OWNER.peerId),
    'their maker is no longer an owner': async () => {
      const members = [
        { peerId: WRITER.peerId, role: 'owner' },
        { peerId: OWNER.peerId, role: 'writer' },
      ]
      await home.send(
        OWNER,
        await home.version(OWNER, ['first'], await home.list(OWNER.key, home.head.access, members)),
      )
    },
    'the folder is removed': () => ask({ op: 'remove' }),
    'the operator removes their pin': (root) => home.submit({ type: 'pin-unset', cid: root }),
  }))
    it(`end when ${event}`, async () => {
      const { cid, request } = await draft()
      await ask(request)
      await happen(request.root)
      expect(await read(cid, 0)).to.equal(undefined)
      await home.pass(0)
      expect(folderLinks.use(home.tree).keys).to.equal(0)
    })

  /** Makes a link, and writes copies of its record into the state. */
  async function fill(copies: number, changed = {}) {
    const cid = await link(undefined, 1000)
    const [known, filled] = [folderLinks.get(home.tree, cid)!, new Draft(home.tree, 0, 0)]
    filled.room = copies
    for (let count = 0; count < copies; count++)
      folderLinks.set(filled, await home.file(`copy ${count}`), { ...known, expires: home.now + DAY_MS, ...changed })
    home.state = { ...home.state, tree: filled.tree }
  }

  inFull.it('are limited to 100 in a folder, where an expired link makes room', async () => {
    await fill(98)
    await link()
    expect(answers.links.parse(await ask({ op: 'links' }))).to.have.length(100)
    expect(await failureOf(link())).to.equal('E_FOLDER_LIMIT')
    home.now += 1000
    await link()
  })

  inFull.it('are limited to 1024 in a cell', async () => {
    await fill(1022, { folder: 'f'.repeat(64) })
    // These links have no folder, and would be swept away.
    home.links.sweep = async () => undefined
    await link()
    expect(await failureOf(link())).to.equal('E_FOLDER_LIMIT')
  })

  it('are refused for over 90 days, and while the clock is unconfirmed', async () => {
    const { request } = await draft(undefined, 90 * DAY_MS + 1)
    expect(await failureOf(home.client.link(home.folder, request, NEVER))).to.equal('E_INVALID_INPUT')
    home.node.clock = { ...home.node.clock, isUnconfirmed: true }
    expect(await failureOf(link())).to.equal('E_CLOCK_UNTRUSTED')
  })
})

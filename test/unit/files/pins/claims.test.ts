import * as dagCbor from '@ipld/dag-cbor'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { entries, pinOf, pins } from '../../../../consensus/cell-state/index.ts'
import { createLocalPins } from '../../../../node/files/content/pins/index.ts'
import { follows } from '../../../../node/files/pins/follow-commands.ts'
import { Follower } from '../../../../node/files/names/follower.ts'
import { expireClaims } from '../../../../node/files/pins/claims/agreed-claims.ts'
import { checkPins } from '../../../../node/files/pins/checks.ts'
import { readPinLines } from '../../../../node/files/pins/import/import-lines.ts'
import { AgreedPins } from '../../../../node/files/pins/pinset.ts'
import { LightClientPins } from '../../../../node/files/pins/remote-pins.ts'
import { serveLightClient } from '../../../../node/files/pins/serve-light-clients.ts'
import { OwnPins } from '../../../../node/files/pins/standalone-pins.ts'
import { claimUntil } from '../../../../node/files/pins/claims/timed-claims.ts'
import { usualTime } from '../../../../protocols/shared/usual-time.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { collect } from '../../../helpers/collect.ts'
import { NameState } from '../../../helpers/content/fake-names.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { MemoryBlocks, NEVER } from '../../../helpers/content/pin-fixtures.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cidOf, counted } from '../../consensus/cell-state/pins.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'

const SELF = peer('A')
const [V1, V2, V3] = [1, 2, 3].map(cidOf)
const [G1, G2] = [V1, V2].map((cid) => CID.createV1(dagCbor.code, CID.parse(cid).multihash).toString())
const GLYPH = { name: 'Tide', metadata: { type: 'glyph', version: '1' } }
const EPOCHS = { name: 'epochs 1-1000', metadata: { kind: 'epochs' } }
const HOUR = { expiresInSeconds: 3600 }
const LATER = () => Date.now() + 7_200_000
const content = { resolve: async (path) => CID.parse(path), fetch: () => async () => Uint8Array.of(1) }
const mesh = { self: SELF, peerIdOf: (name) => name, nameOf: (id) => id }

/** The real state machine of a cell of four, without Raft around it. */
class Cell {
  readonly state = new NameState()
  readonly isLeader = true
  readonly held = new Set([V1, V2, V3])
  readonly agreed = []
  newest = V1
  readonly pins: AgreedPins

  constructor() {
    for (const name of 'ABCD') this.state.run('member-join', { peerId: peer(name), incarnation: new Uint8Array(16) })
    const pinsetIndex = { find: () => pins(this.tree) }
    this.pins = new AgreedPins({ cell: this, mesh, content, pinsetIndex })
  }

  get tree() {
    return this.state.state.tree
  }

  async read() {}

  async submit({ type, ...fields }, time = Date.now()) {
    await Promise.resolve()
    const result = this.state.run(type, fields, time)
    if (!result.ok) throw new CodedError(result.code, type)
    this.agreed.push(type)
  }

  get pinned() {
    return [V1, V2, V3, G1, G2].filter((cid) => pinOf(this.tree, cid) !== undefined)
  }

  follow(cid, options = {}) {
    return this.pins.add(cid, { ...options, follows: 'model' }, ownWork(NEVER))
  }

  async moveName(cid) {
    this.newest = cid
    const status = async (cid) => ({ pinned: Number(this.held.has(cid)), replicationMin: 1, copies: [{}] })
    const log = { debug: (text, fields) => expect.fail(`${text} ${JSON.stringify(fields)}`) }
    const follower = new Follower({ cell: this, self: SELF, pins: { status }, newest: async () => this.newest, log })
    for (let step = 0; step < 3; step++) await follower.run(NEVER)
  }

  async expire(now) {
    await expireClaims({ cell: this, self: SELF }, now)
    await this.submit({ type: 'pins-expire', cids: [V1, V2, V3, G1, G2] }, now)
  }
}

function imported(pinset, ...rows) {
  const file = (async function* () {
    yield Buffer.from(rows.map((row) => JSON.stringify(row)).join('\n'))
  })()
  return collect(pinset.import(readPinLines(file, { indirect: 0 }), {}, ownWork(NEVER)))
}

function lightClientOf(cell) {
  // These cells have no holders, so every pin counts as held.
  cell.pins.status = async () => ({ pinned: 1, replicationMin: 1, copies: [] })
  const unknown = async () => Promise.reject(new CodedError('E_PIN_UNKNOWN', 'not here'))
  const own = { get: unknown, remove: unknown, update: unknown }
  return new LightClientPins({
    own,
    ask: (op, args, signal) => serveLightClient(cell.pins, op, JSON.parse(JSON.stringify(args)), signal),
  })
}

async function standalone() {
  const local = createLocalPins({ sublevel: new MemorySublevel(), store: new MemoryBlocks() })
  await local.open()
  const own = new OwnPins({ mesh, content, local, store: new MemorySublevel(), log: { debug() {} } })
  return Object.assign(own, { close: () => own.stop().then(() => local.close()) })
}

const PINSETS = {
  'a cell': async () => new Cell().pins,
  'a light node': async () => lightClientOf(new Cell()),
  'a standalone node': standalone,
}

for (const [where, open] of Object.entries(PINSETS)) {
  describe(`claims on ${where}`, () => {
    let pinset
    beforeEach(async () => void (pinset = await open()))
    afterEach(() => pinset.close?.())
    const get = (cid) => pinset.get(cid, ownWork(NEVER))

    it('the owner sets an expiry, keeps it when changing other options, and lifts it', async () => {
      await pinset.add(V1, {}, ownWork(NEVER))
      const { expires } = await pinset.add(V1, HOUR, ownWork(NEVER))
      expect(expires).to.be.a('string')
      expect(await pinset.add(V1, { name: 'n' }, ownWork(NEVER))).to.include({ expires })
      expect(await pinset.add(V1, { expiresInSeconds: 'never' }, ownWork(NEVER))).to.include({
        expires: null,
        name: 'n',
      })
    })

    it('an update passes an expiry to a new pin, but not to a permanent one', async () => {
      const { expires } = await pinset.add(V1, { ...HOUR, name: 'draft', mode: 'direct' }, ownWork(NEVER))
      await pinset.add(V3, {}, ownWork(NEVER))
      expect(await pinset.update(V1, V2, { keep: false }, ownWork(NEVER))).to.include({ expires, mode: 'direct' })
      const updated = await pinset.update(V2, V3, { keep: false }, ownWork(NEVER))
      expect(updated).to.include({ expires: null, name: 'draft', mode: 'recursive' })
      expect(await get(V2).catch(codeOf)).to.equal('E_PIN_UNKNOWN')
    })

    it('a glyph outlives the expiry of the owner, and `pin rm` unpins a glyph that only it claims', async () => {
      await pinset.add(G1, GLYPH, ownWork(NEVER))
      const pin = await pinset.add(G1, { ...HOUR, metadata: { team: 'sea' } }, ownWork(NEVER))
      expect(pin).to.deep.include({ expires: null, metadata: { ...GLYPH.metadata, team: 'sea' } })
      await pinset.add(G2, GLYPH, ownWork(NEVER))
      expect(await pinset.remove(G2, ownWork(NEVER))).not.to.have.property('remaining')
      await pinset.remove(G1, ownWork(NEVER), { allClaims: true })
      for (const cid of [G1, G2]) expect(await get(cid).catch(codeOf)).to.equal('E_PIN_UNKNOWN')
    })

    it('the next version of a glyph does not take the claim of the owner along', async () => {
      for (const options of [GLYPH, {}]) await pinset.add(G1, options, ownWork(NEVER))
      expect((await get(G1)).metadata).to.deep.equal(GLYPH.metadata)
      await pinset.update(G1, G2, { keep: true, claim: 'glyph' }, ownWork(NEVER))
      await pinset.remove(G1, ownWork(NEVER), { claim: 'glyph' })
      expect(await get(G1)).to.deep.include({ expires: null, metadata: {} })
      expect((await get(G2)).claims.map(({ kind }) => kind)).to.deep.equal(['glyph'])
    })

    it("a pin of epochs that a person asks for is no longer the node's to remove", async () => {
      await pinset.add(V1, EPOCHS, ownWork(NEVER))
      expect((await pinset.update(V1, V2, { keep: true }, ownWork(NEVER))).metadata).to.deep.equal({})
      expect((await get(V1)).metadata).to.deep.equal(EPOCHS.metadata)
      expect((await pinset.add(V1, {}, ownWork(NEVER))).metadata).to.deep.equal({})
      if (where === 'a light node') return
      await imported(pinset, { cid: V1, ...EPOCHS })
      expect((await get(V1)).metadata, 'after an old export was imported').to.deep.equal({})
    })

    it('the owner and a glyph end their claims separately', async () => {
      for (const cid of [G1, G2]) for (const options of [{}, GLYPH]) await pinset.add(cid, options, ownWork(NEVER))
      expect((await pinset.remove(G1, ownWork(NEVER))).remaining.map(({ kind }) => kind)).to.deep.equal(['glyph'])
      await pinset.remove(G2, ownWork(NEVER), { claim: 'glyph' })
      expect((await get(G2)).metadata, 'it is no longer listed as a glyph').to.deep.equal({})
    })

    if (where === 'a light node') return

    it('an import skips expired lines, names what it replaces, and shortens nothing', async () => {
      await pinset.add(V1, { name: 'minutes' }, ownWork(NEVER))
      await pinset.add(V3, HOUR, ownWork(NEVER))
      const rows = await imported(
        pinset,
        { cid: V1, name: 'old', expires: '2020-01-01 00:00:00+0000' },
        { cid: V2, expires: '2020-01-01T00:00:00Z' },
        { cid: V1, name: 'draft', mode: 'direct', expires: '2999-01-01T00:00:00Z' },
        { cid: V3 },
      )
      const notes = rows.filter((row) => 'line' in row)
      expect(notes.map(({ type }) => type)).to.deep.equal(['skipped', 'skipped', 'replaced', 'replaced'])
      expect(notes[2].message).to.include('name "minutes" is now "draft"').and.include('keeps its expiry (never)')
      expect(rows.at(-1)).to.deep.equal({ type: 'end', imported: 2, refused: 0, skipped: 2, replaced: 2 })
      expect(await get(V1)).to.include({ name: 'draft', expires: null, mode: 'recursive' })
      expect(await get(V2).catch(codeOf)).to.equal('E_PIN_UNKNOWN')
      expect(await get(V3)).to.include({ expires: null })
    })

    it('a later line of a long import does not shorten an earlier one', async () => {
      const between = Array.from({ length: 40 }, (_, at) => ({ cid: cidOf(100 + at) }))
      await imported(pinset, { cid: V1 }, ...between, { cid: V1, expires: '2999-01-01T00:00:00Z' })
      expect(await get(V1)).to.include({ expires: null })
    })
  })
}

describe('a followed name', () => {
  let cell: Cell
  beforeEach(async () => {
    cell = new Cell()
    await cell.follow(V1)
  })
  afterEach(() => expect(counted(cell.tree).told).to.deep.equal(counted(cell.tree).found))

  it('keeps a preview that it moved to beyond the expiry of the preview', async () => {
    await cell.pins.add(V2, { ...HOUR, name: 'preview' }, ownWork(NEVER))
    await cell.moveName(V2)
    await cell.expire(LATER())
    expect(cell.pinned).to.deep.equal([V2])
    expect(pinOf(cell.tree, V2).name).to.equal('preview')
  })

  it('leaves the versions that the owner pinned while it held them or was moving to them', async () => {
    await cell.pins.add(V1, {}, ownWork(NEVER))
    cell.held.delete(V2)
    await cell.moveName(V2)
    await cell.pins.add(V2, {}, ownWork(NEVER))
    await cell.moveName(V3)
    await cell.moveName(V1)
    expect(cell.pinned).to.deep.equal([V1, V2])
  })

  it('is not ended by an expiry or a removal of the owner, but by removing all claims', async () => {
    await cell.pins.add(V1, HOUR, ownWork(NEVER))
    await cell.expire(LATER())
    const { remaining } = await cell.pins.remove(V1, ownWork(NEVER))
    expect(remaining).to.deep.equal([{ kind: 'name', id: 'model', expires: null, mode: 'recursive' }])
    await cell.moveName(V2)
    expect(cell.pinned).to.deep.equal([V2])
    await cell.pins.remove(V2, ownWork(NEVER), { allClaims: true })
    expect([cell.pinned, [...follows.keys(cell.tree)]]).to.deep.equal([[], []])
    expect([...entries(cell.tree, { prefix: 'pin-claim' })]).to.deep.equal([])
  })

  it('keeps the version that it holds when all claims on the next one are removed', async () => {
    cell.held.delete(V2)
    await cell.moveName(V2)
    await cell.pins.remove(V2, ownWork(NEVER), { allClaims: true })
    await cell.moveName(V2)
    expect(cell.pinned).to.deep.equal([V1])
  })

  it('gives no expiry of its own to a permanent pin', async () => {
    await cell.pins.add(V1, {}, ownWork(NEVER))
    await cell.follow(V1, HOUR)
    await cell.expire(LATER())
    expect(cell.pinned).to.deep.equal([V1])
  })
})

describe('claims in a cell', () => {
  it('let doctor name the command that gives up the lost content of a folder or a signal', async () => {
    const cell = new Cell()
    const advise = async (cid: string, by: string, expires?: number): Promise<string> => {
      await claimUntil({ cell, self: SELF }, [cid], { by, name: '', expires })
      const health = async () => ({ failed: { count: 1, first: { cid, reason: null } }, underWay: { count: 0 } })
      return (await checkPins({ pins: { health, deferred: { findings: async () => [] } }, cellState: cell }))[0].remedy
    }
    const folder = `folder:${'a'.repeat(64)}`
    expect(await advise(V1, folder)).to.include('`kairos folder rm aaaaaaaaaaaa --everywhere`')
    expect(await advise(V2, folder, LATER())).to.match(/--all-claims`$/)
    expect(await advise(V3, `readings:heat/${SELF}`, LATER())).to.include(`\`kairos signal forget heat ${SELF}\``)
  })

  it('drop the label of a job when the owner pins the content, and keep the owner’s name when a job uses it', async () => {
    const cell = new Cell()
    await cell.pins.add(V2, { name: 'mine' }, ownWork(NEVER))
    await claimUntil({ cell, self: SELF }, [V1, V2], { by: 'job', name: 'job input', expires: LATER() })
    expect(pinOf(cell.tree, V1).name).to.equal('job input')
    for (const cid of [V1, V2]) await cell.pins.add(cid, {}, ownWork(NEVER))
    expect([V1, V2].map((cid) => pinOf(cell.tree, cid).name)).to.deep.equal(['', 'mine'])
  })

  it('give a pin the most copies that any asks for, and fewer when that claim expires', async () => {
    const cell = new Cell()
    await cell.follow(V1, { replicationMin: 1, replicationMax: 1 })
    expect((await cell.pins.add(V1, { ...HOUR, replicationMin: 4 }, ownWork(NEVER))).allocations).to.have.length(4)
    await cell.expire(LATER())
    expect(pinOf(cell.tree, V1).allocations).to.have.length(1)
  })

  it('end the following of a name when its claim expires, and leave the pin to the owner', async () => {
    const cell = new Cell()
    await cell.pins.add(V1, {}, ownWork(NEVER))
    await cell.follow(V1, HOUR)
    await cell.expire(LATER())
    expect([cell.pinned, [...follows.keys(cell.tree)]]).to.deep.equal([[V1], []])
    expect([...entries(cell.tree, { prefix: 'pin-claim' })]).to.deep.equal([])
  })

  it('are all kept when they are made at the same time', async () => {
    const cell = new Cell()
    const names = ['a', 'b', 'c'].map((name) => cell.pins.add(V1, { follows: name }, ownWork(NEVER)))
    await Promise.all([...names, cell.pins.add(V1, {}, ownWork(NEVER))])
    expect((await cell.pins.get(V1, ownWork(NEVER))).claims).to.have.length(4)
  })

  it('come through an export and an import', async () => {
    const [from, to, own] = [new Cell(), new Cell(), await standalone()]
    await from.follow(V1, { replicationMin: 3 })
    await from.pins.add(V1, HOUR, ownWork(NEVER))
    for (const options of [GLYPH, HOUR]) await from.pins.add(G1, options, ownWork(NEVER))
    const rows = await collect(from.pins.export(ownWork(NEVER)))
    await imported(to.pins, ...rows)
    expect(await collect(to.pins.export(ownWork(NEVER)))).to.deep.equal(rows)
    expect((await imported(to.pins, ...rows)).at(-1)).to.deep.equal({ type: 'end', imported: 2, refused: 0 })
    await to.moveName(V2)
    await to.expire(LATER())
    expect(to.pinned).to.deep.equal([V2, G1])
    await imported(own, ...rows)
    expect(await own.get(V1, ownWork(NEVER))).to.include({ expires: null })
    expect((await own.get(G1, ownWork(NEVER))).claims).to.deep.equal(rows.find(({ cid }) => cid === G1).owner)
    await own.close()
  })

  it('come through an import of what `pin ls --json` prints', async () => {
    const [from, to] = [new Cell(), new Cell()]
    await from.follow(V1)
    const pin = await from.pins.add(V1, HOUR, ownWork(NEVER))
    await imported(to.pins, pin)
    expect((await to.pins.get(V1, ownWork(NEVER))).claims).to.deep.equal(pin.claims)
  })

  it('are read from a pinset of an earlier release as it meant them', async () => {
    const cell = new Cell()
    await cell.submit({ type: 'pin-set', pins: [V1, V2, V3].map((cid) => ({ cid, owner: SELF })) })
    await cell.submit({ type: 'name-follow', name: 'ours', held: V1, isOurs: true, next: null })
    await cell.submit({ type: 'name-follow', name: 'shared', held: V2, isOurs: false, next: V3 })
    const kinds = async (cid) => (await cell.pins.get(cid, ownWork(NEVER))).claims.map(({ kind }) => kind)
    expect(await Promise.all([V1, V2, V3].map(kinds))).to.deep.equal([['name'], ['name', 'owner'], ['name']])
  })

  it('need only the cheaper commands while only the owner or a glyph claims a pin', async () => {
    const cell = new Cell()
    await cell.pins.add(V1, HOUR, ownWork(NEVER))
    await cell.pins.add(G1, GLYPH, ownWork(NEVER))
    await cell.pins.update(V1, V2, { keep: false }, ownWork(NEVER))
    await cell.pins.remove(G1, ownWork(NEVER), { claim: 'glyph' })
    await imported(cell.pins, { cid: V3 })
    await imported(cell.pins, { cid: V2, name: 'for good' }, { cid: V3 })
    expect(cell.agreed).to.deep.equal(['pin-set', 'pin-set', 'pin-replace', 'pin-claims-set', 'pin-set', 'pin-set'])
  })
})

it('an import reads times as other programs print them, and guesses no zone', () => {
  const spellings = [
    '2030-01-31 12:00:00Z',
    '2030-01-31T12:00:00+0000',
    '2030-01-31 13:00:00.000 +0100 CET',
    '2030-01-31 12:00 UTC',
    '2030-01-31 07:00:00-05',
  ]
  for (const text of spellings)
    expect(new Date(usualTime(text)).toISOString(), text).to.equal('2030-01-31T12:00:00.000Z')
  expect(usualTime('2030-01-31 12:00:00')).to.equal('2030-01-31 12:00:00')
})

describe('a version that the registry of models keeps', () => {
  it('loses the mark by which it would be pruned when a person pins it', async () => {
    const cell = new Cell()
    await cell.pins.add(V1, { metadata: { type: 'model', 'kept-for': 'chat' } }, ownWork(NEVER))
    await cell.pins.add(V1, {}, ownWork(NEVER))
    expect(pinOf(cell.tree, V1).metadata).to.deep.equal({ type: 'model' })
  })
})

describe('a direct pin with `keepRecursive`', () => {
  const DIRECT = { mode: 'direct', keepRecursive: true }

  it('yields to a recursive pin that the cell agrees on just before it', async () => {
    const cell = new Cell()
    const submit = cell.submit.bind(cell)
    cell.submit = async (command) => {
      cell.submit = submit
      await cell.pins.add(V1, {}, ownWork(NEVER))
      return submit(command)
    }
    expect(await cell.pins.add(V1, DIRECT, ownWork(NEVER)).catch(codeOf)).to.equal('E_PIN_EXISTS')
    expect(pinOf(cell.tree, V1).mode).to.equal('recursive')
  })

  it('is refused over a recursive pin, also through a light node', async () => {
    for (const pinset of [new Cell().pins, lightClientOf(new Cell())]) {
      expect(await pinset.add(V1, DIRECT, ownWork(NEVER))).to.include({ mode: 'direct' })
      await pinset.add(V1, { mode: 'recursive' }, ownWork(NEVER))
      expect(await pinset.add(V1, DIRECT, ownWork(NEVER)).catch(codeOf)).to.equal('E_PIN_EXISTS')
    }
  })
})

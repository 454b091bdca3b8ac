import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { Readable } from 'node:stream'
import { createLog, foundMesh, joinMesh, openNode, type KairosNode } from '../../../node/index.ts'
import { catchCode } from '../../helpers/embedded.ts'
import { kairosHere } from '../../helpers/here.ts'
import { Stage } from '../../helpers/processes.ts'
import { until } from '../../helpers/until.ts'

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

describe('the library of a node', () => {
  let stage: Stage
  let north: KairosNode
  let south: KairosNode
  const running: KairosNode[] = []
  const optionsOf = (name: string) => ({ path: stage.path(name), name, profile: 'test' as const })
  const keep = (node: KairosNode) => (running.push(node), node)
  const join = async (name: string, invitation = {}) =>
    keep(await joinMesh(await north.invite(invitation), optionsOf(name)))

  before(async () => {
    stage = await Stage.open()
    north = keep(await foundMesh(optionsOf('north')))
    south = await join('south')
  })
  after(async () => {
    await Promise.all(running.map((node) => node.stop()))
    await stage.close()
  })

  it('joins in every role, and a query reaches all nodes', async () => {
    const roles = ['light', 'witness', 'relay']
    const joined = await Promise.all(roles.map((role) => join(role, { role })))
    expect(joined.map(({ role }) => role)).to.deep.equal(roles)
    const answered = async () => (await north.query('status')).flatMap(({ data }) => data?.name ?? [])
    await until(async () => (await answered()).length === 5)
    expect(await north.query('status', { peer: 'south' })).to.have.length(1)
    for (const node of joined) {
      const { stderr } = await kairosHere(['--path', stage.path(node.name), 'leave', '--yes'])
      expect(stderr).to.include(`kairos member rm ${node.name}`)
      const { time } = await node.remember({ record: { role: node.role } })
      expect((await node.memories({ from: time })).map(({ record }) => record)).to.deep.equal([{ role: node.role }])
    }
    await Promise.all(joined.map((node) => node.stop()))
  })

  it('yields T_sync and T_global of the clocks, and then those of the program’s own phases', async () => {
    const values = { source: 'clocks', signal: null }
    for await (const tGlobal of south.watchTGlobal()) if (tGlobal?.isLocked) break
    for await (const tSync of south.watchTSync()) if (tSync?.isInStep) break
    expect(await south.tGlobal()).to.include(values)
    expect(await south.tSync()).to.include(values)
    const feed = await south.feed({ name: 'pulse', rhythmHz: 1, phases: true })
    const push = () => void feed.push((2 * Math.PI * (Date.now() % 1000)) / 1000, Date.now()).catch(() => undefined)
    const sensor = setInterval(push, 100)
    try {
      for await (const tSync of south.watchTSync()) if (tSync?.signal === 'pulse') break
    } finally {
      clearInterval(sensor)
    }
    await feed.remove()
    for await (const tSync of south.watchTSync()) if (tSync?.source === 'clocks') break
  })

  it('adds, pins and reads content, and tells of it in events', async () => {
    const events = north.events({ types: ['pin'] })
    const cid = await north.add('Water the tomatoes.', { name: 'notes', wait: true })
    for await (const event of events) if (event.type === 'pin' && event.data.cid === cid) break
    expect(textOf(await south.cat(cid))).to.equal('Water the tomatoes.')
    expect(textOf(await south.cat('notes', { offset: 10, length: 8 }))).to.equal('tomatoes')

    const large = await north.add(Readable.from(Array.from({ length: 5 }, (_, k) => Buffer.alloc(2 ** 20, k))), {
      pin: false,
    })
    expect(await south.pin(large, { wait: true, name: 'large' })).to.include({ cid: large, name: 'large' })
    expect(await south.cat(large)).to.have.length(5 * 2 ** 20)
    for await (const _ of south.cat(large)) break
    const copies = await south.verifyCopies('large')
    expect(copies.map(({ state, blocks }) => `${state} ${blocks}`)).to.deep.equal(['whole 6', 'whole 6'])
    expect((await south.du('large')).ownBytes).to.be.within(5 * 2 ** 20, 5 * 2 ** 20 + 1000)
    expect((await south.du()).entries[0]).to.include({ name: 'large', cid: large })
    await south.unpin('large')
    expect(await south.cat(await south.add(''))).to.have.length(0)
    expect(await catchCode(() => north.add({} as never))).to.equal('E_INVALID_INPUT')
  })

  it('removes one name of the same bytes, and keeps them pinned under the others', async () => {
    const cid = await north.add('Twice.', { name: 'first' })
    const { pins } = await north.routes()
    await north.add('Twice.', { name: 'second' })
    await north.add('Twice.', { name: 'third' })
    const terms = { replicationMin: 1, replicationMax: 1, expiresInSeconds: 3600 }
    const { expires } = await pins.add({ path: cid, ...terms })
    const kairos = (...args: string[]) => kairosHere(['--path', stage.path('north'), ...args])
    expect((await kairos('pin', 'ls')).stdout).to.match(/third, (first, second|second, first)/)
    const { stdout } = await kairos('pin', 'rm', 'third')
    expect(stdout).to.include('removed the name third').and.include(`${cid} stays pinned`)
    expect(stdout).to.match(/the owner.*, who has added it as (first, second|second, first)\n/)
    await north.unpin('first')
    expect(await pins.get({ path: cid })).to.include({ replicationMin: 1, replicationMax: 1, expires })
    expect(textOf(await north.cat('second'))).to.equal('Twice.')
    expect(await catchCode(async () => north.cat('third'))).to.equal('E_CID_INVALID')
    const before = process.cwd()
    process.chdir(stage.path(''))
    const saved = await kairos('get', 'second').finally(() => process.chdir(before))
    expect(saved.stdout).to.equal('saved to second\n')
    await north.unpin('second')
    expect(await catchCode(() => pins.get({ path: cid }))).to.equal('E_PIN_UNKNOWN')
  })

  it('keeps the versions of a name, reads each, goes back and prunes', async () => {
    for (const text of ['one', 'two', 'three']) await north.add(text, { name: 'diary', wait: true })
    const numbers = async (options = {}) => (await south.history('diary', options)).map(({ number }) => number)
    expect([await numbers(), await numbers({ limit: 2 })]).to.deep.equal([
      [3, 2, 1],
      [3, 2],
    ])
    const read = [
      south.cat('diary~1'),
      south.cat('diary', { at: 1 }),
      south.cat('@diary', { at: new Date(Date.now() + 60_000) }),
    ]
    expect((await Promise.all(read)).map(textOf)).to.deep.equal(['two', 'one', 'three'])
    expect(await south.revert('diary', { at: 1 })).to.include({ number: 4 })
    await south.removeName('diary', { at: 2 })
    await north.keep('diary', 2)
    await until(async () => (await numbers()).join() === '4,3')
    expect((await south.names({ start: 'dia' })).map(({ keep: rule }) => rule)).to.deep.equal(['2'])
    await south.removeName('diary')
    expect(await south.names({ start: 'dia' })).to.deep.equal([])
  })

  it('refuses to wait for events that cannot come', () => {
    expect(() => north.events({ types: ['pin', 'peer.conected' as never] }))
      .to.throw('there is no event of the type peer.conected')
      .with.property('hint')
      .that.matches(/^did you mean peer\.connected\? the types are alert, /)
    for (const types of [[], 'pin']) expect(() => north.events({ types: types as never })).to.throw('must be an array')
  })

  it('stores a glyph, and reads it by its name on another node', async () => {
    const { cid } = await north.addGlyph({ name: 'Evening', breath: [4, 0, 6, 0], guidance: '\nBreathe out slowly.\n' })
    expect(await south.readGlyph('evening')).to.include({ cid, authorName: 'north' })
    const next = await north.addGlyph({ name: 'Evening', guidance: 'Breathe.' }, { replaces: 'Evening' })
    expect(next.glyph).to.include({ version: 2, previous: cid })
    expect((await north.glyphs()).map((row) => row.cid)).to.deep.equal([next.cid])
  })

  it('finds memories by time and by CID, with their records', async () => {
    const largest = { text: '"'.repeat(1018) }
    const first = await north.remember({ note: '語'.repeat(300), record: largest })
    const second = await north.remember({ note: 'second', record: { values: [0.1, null], '/': 'x' } })
    const found = await north.memories({ from: first.time, to: new Date(second.time) })
    expect(found.map(({ cid, record }) => [cid, record])).to.deep.equal([
      [first.cid, largest],
      [second.cid, second.record],
    ])
    expect(await north.memories({ to: Date.parse(first.time) - 1 })).to.deep.equal([])
    expect((await north.recall(second.time)).record).to.deep.equal(second.record)
    expect(await south.memories({ peer: 'north' })).to.have.length(2)
    expect(await south.readMemory(second.cid!)).to.deep.include({ note: 'second', record: second.record })
    expect(await catchCode(() => north.remember({ record: { text: 'x'.repeat(2048) } }))).to.equal('E_PARAMETER')
    expect(await catchCode(() => north.memories({ from: 'soon' }))).to.equal('E_INVALID_INPUT')
    const ofSouth = await south.remember({ record: { valve: { state: 'Geöffnet' } } })
    const cids = async (options) => (await north.memories({ all: true, ...options })).map(({ cid }) => cid)
    expect(await cids({ text: 'geoffnet', from: '1h' })).to.deep.equal([ofSouth.cid])
    expect(await cids({ text: 'valve' })).to.deep.equal([])
    await north.forget(ofSouth.cid!)
    expect(await cids({ newestFirst: true, limit: 1 })).to.deep.equal([second.cid])
  })

  it('refuses an option that a method does not know', async () => {
    const mistyped = { limt: 1 } as never
    const calls = [
      () => north.memories(mistyped),
      () => north.remember(mistyped),
      () => north.glyphs(mistyped),
      () => north.names(mistyped),
      () => north.add('text', mistyped),
      () => north.query('status', mistyped),
      () => north.invite(mistyped),
      () => north.tSync(mistyped),
      async () => north.events(mistyped),
    ]
    for (const call of calls) expect(await catchCode(call), `${call}`).to.equal('E_PARAMETER')
  })

  it('keeps the note and the record of a memory from other cells', async () => {
    const { cid, time } = await north.remember({ note: 'private', record: { secret: 1 } })
    await kairosHere(['--path', stage.path('east'), 'join', await north.invite({ cell: 'east' }), '--profile', 'test'])
    const east = keep(await openNode({ path: stage.path('east') }))
    const seen = await east.readMemory(cid!)
    expect(seen).to.include({ time }).and.not.have.any.keys('note', 'record')
    await east.stop()
  })

  it('offers every route without a connection', async () => {
    const { kv, cat, add } = await north.routes()
    const watch = kv.watch({ prefix: 'seats/', present: true })
    await kv.put({ key: 'seats/A1', value: 'Ada' })
    for await (const { value } of watch) if (value === 'Ada') break
    const [{ cid }] = await add({ body: 'text' })
    expect(textOf(await cat({ path: cid }))).to.equal('text')
    expect(await catchCode(() => kv.put({ key: 'seats/A1', value: 'Ben', was: null }))).to.equal('E_KV_CHANGED')
  })

  it('ends subscriptions when it stops, and starts again with its signal and its memories', async () => {
    const options = { ...optionsOf('alone'), config: { 'phase.rate_s': 2 } }
    const settings = { name: 'pulse', rhythmHz: 1, phases: true }
    const first = keep(await foundMesh(options))
    await first.feed({ ...settings, chain: false })
    await first.remember({ note: 'before' })
    expect(await catchCode(() => foundMesh(options))).to.equal('E_LOCKED')
    const values = first.watchTGlobal()[Symbol.asyncIterator]()
    expect(await values.next()).to.deep.equal({ done: false, value: null })
    const [last] = await Promise.all([values.next(), Array.fromAsync(first.events()), first.stop()])
    expect(last.done).to.equal(true)
    expect(await catchCode(() => first.add('late'))).to.equal('E_STOPPING')

    const again = keep(await foundMesh(options))
    expect(again.peerId).to.equal(first.peerId)
    const feed = await again.feed({ ...settings, signal: new AbortController().signal })
    expect(await feed.push(new Float64Array([0.5]), [Date.now()])).to.include({ accepted: 1 })
    expect(await feed.push(0.6, new Date(Date.now() + 10))).to.include({ accepted: 1 })
    expect(await catchCode(() => feed.push(0.7, Date.now() / 1000))).to.equal('E_INVALID_INPUT')
    const second = await again.feed({ ...settings, name: 'second' }).catch((error: Error) => error.message)
    expect(second).to.include('already feeds the chain')
    await feed.remove()
    expect((await again.memories()).map(({ note }) => note)).to.deep.equal(['before'])
  })

  it('finds its mesh again by the ticket when both nodes have new ports', async () => {
    const start = async () => {
      const one = keep(await foundMesh(optionsOf('one')))
      return [one, keep(await joinMesh(await one.invite({ role: 'light' }), optionsOf('two')))]
    }
    await Promise.all((await start()).map((node) => node.stop()))
    const { status } = await (await start())[1]!.routes()
    await until(async () => (await status()).peers.connected === 1)
  })

  it('starts the nodes of two owners again, and invites only once', async () => {
    const invite = { operator: 'beta' }
    const start = async () => {
      const alpha = keep(await foundMesh(optionsOf('alpha')))
      return [alpha, keep(await joinMesh(alpha, { ...optionsOf('beta'), invite }))] as const
    }
    const first = await start()
    await until(async () => (await first[0].tGlobal()) !== null && (await first[1].tGlobal()) !== null)
    await Promise.all(first.map((node) => node.stop()))
    const [alpha, beta] = await start()
    expect(beta).to.include({ cell: 'beta', peerId: first[1].peerId })
    await until(async () => (await beta.query('status')).filter(({ data }) => data).length === 2)
    expect(await alpha.invite(invite).catch((error: Error) => error.message)).to.include('call joinMesh(node')
  })

  it('refuses a record that would come back as another', async () => {
    const circle: Record<string, unknown> = {}
    circle.self = circle
    for (const value of [NaN, Infinity, new Map(), new Set(), new Date(), 1n, Uint8Array.of(1), [undefined], circle])
      expect(await north.remember({ record: { of: { value } } }).catch(String)).to.match(
        /record\.of\.value.* cannot hold/,
      )
    const { record } = await north.remember({ record: { list: [null, { a: 1.5 }], absent: undefined } })
    expect(record).to.deep.equal({ list: [null, { a: 1.5 }] })
  })

  it('says in its log what it waits for, if only people can make it ready', async () => {
    const owner = keep(await foundMesh(optionsOf('owner')))
    const second = keep(await joinMesh(owner, { ...optionsOf('voter'), invite: { operator: 'voter' } }))
    let written = ''
    const log = createLog({ level: 'error', format: 'text', write: (line) => void (written += line) })
    const third = keep(await joinMesh(owner, { ...optionsOf('third'), invite: { operator: 'third' }, log }))
    const ready = third.ready().catch(() => undefined)
    await until(() => /ready\(\) keeps waiting: third waits for the vote of voter/.test(written))
    await Promise.all([ready, third.stop(), second.stop(), owner.stop()])
  })

  it('leaves no directory behind for a wrong ticket, profile or setting', async () => {
    const options = optionsOf('wrong')
    expect(await catchCode(() => joinMesh('no ticket', options))).to.match(/^E_TICKET/)
    expect(await catchCode(() => foundMesh({ ...options, profile: 'tiny' as never }))).to.equal('E_USAGE')
    expect(await catchCode(() => foundMesh({ ...options, config: { colour: 'red' } }))).to.match(/^E_CONFIG/)
    expect(await catchCode(() => foundMesh(undefined as never))).to.equal('E_USAGE')
    expect(existsSync(options.path)).to.equal(false)
    expect(await catchCode(() => openNode(options))).to.match(/_MISSING$/)
  })
})

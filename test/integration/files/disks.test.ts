import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { RealCell } from '../../helpers/cell/cell.ts'
import { findBlock, rotAt } from '../../helpers/content/rot.ts'
import { PinNodes } from '../../helpers/content/pin-nodes.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { needs } from '../../helpers/systems.ts'

const findCheck = async (nodes: PinNodes, node: string, name: string) =>
  (await nodes.one<any>(node, 'doctor')).findings.find(({ check }) => check === name)

describe('a cell with a disk that half works', function () {
  this.timeout(240_000)
  let cell: RealCell
  let nodes: PinNodes
  before(async () => {
    cell = await RealCell.of(3, { env: { KAIROS_PINS_REPAIR_GRACE_S: '2' } })
    nodes = new PinNodes(cell.stage)
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell.close())

  async function pinAt(...allocations: string[]) {
    const bytes = randomBytes(200_000)
    const cid = await nodes.add('a', bytes)
    await nodes.pin('a', cid, { replicationMin: allocations.length, replicationMax: allocations.length, allocations })
    return { cid, bytes }
  }
  const findAtB = ({ bytes }) => findBlock(cell.stage.path('b'), bytes)
  const isRepaired = (pin) => eventually('the block is whole again', () => findAtB(pin))

  it('reads an unreadable block from another holder, repairs it, and warns until that is cleared', async function () {
    needs(this, 'Linux')
    const pin = await pinAt('a', 'b')
    await nodes.held('a', pin.cid, 2)
    const { pack } = findAtB(pin)!
    await rm(pack)
    // This file opens, and a read at its start fails with EIO.
    await symlink('/proc/self/mem', pack)
    assert.deepEqual(await nodes.cat('b', pin.cid), pin.bytes)
    await isRepaired(pin)
    assert.match((await findCheck(nodes, 'b', 'block health')).message, /1 damaged block and repaired 1.*EIO/)
    await cell.stage.did('b', ['repo', 'verify', '--clear'])
    assert.equal((await findCheck(nodes, 'b', 'block health')).remedy, undefined)
  })

  it('warns of a lost index, also when its blocks have been fetched again', async () => {
    const cid = await nodes.add('a', randomBytes(200))
    await nodes.pin('a', cid, { replicationMin: 3, replicationMax: 3 })
    await nodes.held('a', cid, 3)
    await cell.end('b')
    for (const part of ['index', 'packs'])
      await rm(cell.stage.path('b', 'blocks', part), { recursive: true, force: true })
    await cell.run('b')
    await nodes.held('a', cid, 3)
    assert.match((await findCheck(nodes, 'b', 'block health')).message, /index of the block store was lost/)
  })

  it('repairs the blocks that nobody reads when their packs or the whole store have gone', async () => {
    // With a node to spare, the cell's short grace could move the pins before b has made its store anew.
    const pins = [await pinAt('a', 'b', 'c'), await pinAt('a', 'b', 'c')]
    for (const gone of [cell.stage.path('b', 'blocks', 'packs'), cell.stage.path('b', 'blocks')]) {
      for (const { cid } of pins) await nodes.held('a', cid, 3)
      await rename(gone, cell.stage.path(`gone-${basename(gone)}`))
      assert.deepEqual(await nodes.rows('a', `query?what=block&peer=b&cid=${pins[0].cid}`), [])
      for (const pin of pins) await isRepaired(pin)
    }
  })

  it('replaces a holder that cannot write, counts its copy nowhere, and uses it again later', async () => {
    for (const name of ['a', 'b', 'c']) await nodes.gc(name)
    const packs = cell.stage.path('b', 'blocks', 'packs')
    await rename(packs, `${packs}.away`)
    await writeFile(packs, '')
    const [moved, stuck] = [await pinAt('a', 'b'), await pinAt('a', 'b', 'c')]
    const { copies } = await nodes.held('a', moved.cid, 2)
    assert.deepEqual(
      copies.map(({ name }) => name),
      ['a', 'c'],
    )
    assert.deepEqual(await nodes.cat('b', moved.cid), moved.bytes)
    assert.equal((await findCheck(nodes, 'b', 'block writes')).ok, false)
    await eventually('doctor counts two', async () =>
      /wants 3 and has 2, because it failed on b/.test((await findCheck(nodes, 'c', 'pin copies')).message),
    )
    assert.match(await cell.stage.did('a', ['pin', 'plan']), /has 2 of 3 copies/)
    assert.match((await cell.stage.kairos('a', ['stable'])).stdout, /too few copies/)
    const countHolders = async () => (await nodes.pin('a', await nodes.add('a', randomBytes(9)))).allocations.length
    await eventually('it gets no new pins', async () => (await countHolders()) === 2)
    await rm(packs)
    await rename(`${packs}.away`, packs)
    await nodes.held('a', stuck.cid, 3)
    await eventually('it gets new pins', async () => (await countHolders()) === 3)
  })

  it('tells a remote asker what the local doctor finds in the files', async () => {
    const config = cell.stage.path('c', 'config.yaml')
    await writeFile(config, 'no_such_key: 1\n')
    const line = ['query', 'doctor', '--peer', 'c', '--where', 'verdict=BAD']
    assert.match(await cell.stage.did('a', line), /bad +configuration/)
  })
})

describe('a node alone', function () {
  this.timeout(240_000)
  let stage: Stage
  let nodes: PinNodes
  const PROFILE = ['--profile', 'test', '-q']
  const run = () => stage.run('one', { KAIROS_CONTENT_SCRUB_PERIOD_S: '2', KAIROS_WATCH_FOR_S: '1' })
  before(async () => {
    stage = await Stage.open()
    nodes = new PinNodes(stage)
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    await run()
  })
  after(() => stage.close())
  const enter = async (name: string) => {
    const ticket = await stage.did('one', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did(name, ['join', ticket.trim(), '--name', name, ...PROFILE])
  }

  it('finds rot by its scrub, names the file also after a restart, and reports the repair', async () => {
    const bytes = randomBytes(200_000)
    await mkdir(stage.path('photos', '2019'), { recursive: true })
    await writeFile(stage.path('photos', '2019', 'beach.jpg'), bytes)
    await writeFile(stage.path('photos', 'whole.jpg'), 'whole')
    const add = () => stage.did('one', ['add', '-r', stage.path('photos'), '--pin', '--wait', '--name', 'album'])
    await add()
    rotAt(stage.path('one'), bytes)
    const named = /"album" \(2019\/beach.jpg\)/
    assert.match((await eventually('doctor names it', () => findCheck(nodes, 'one', 'lost blocks'))).message, named)
    await enter('away')
    await stage.stopAllBut([])
    await run()
    assert.match((await stage.kairos('one', ['repo', 'verify'])).stdout, named)
    await add()
    assert.equal(await findCheck(nodes, 'one', 'lost blocks'), undefined)
    assert.match(await stage.did('one', ['repo', 'stat']), /scrub.*1 found, 1 repaired/s)
    await eventually('an alert fires', async () =>
      JSON.stringify(await nodes.one('one', 'alerts')).includes('block-health'),
    )
    const [url, token] = await Promise.all(
      ['api', 'api.token'].map((file) => readFile(stage.path('one', file), 'utf8')),
    )
    const metrics = await fetch(`${url.trim()}/metrics`, { headers: { authorization: `Bearer ${token.trim()}` } })
    assert.match(await metrics.text(), /^kairos_repo_healed_blocks_total\S* 1$/m)
  })

  it('names a member in a query that neither it nor a light node has met', async () => {
    await enter('lamp')
    await stage.run('lamp')
    const names = (asker: string, ...flags: string[]) =>
      eventually(`${asker} names it`, async () =>
        /away +E_/.test((await stage.kairos(asker, ['query', 'status', ...flags])).stdout),
      )
    // Each query waits for the member until its time is up, so they run together.
    await Promise.all(['one', 'lamp'].flatMap((asker) => [names(asker, '--all'), names(asker, '--peer', 'away')]))
  })
})

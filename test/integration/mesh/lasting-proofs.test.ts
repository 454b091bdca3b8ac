import { readFile, rm, writeFile } from 'node:fs/promises'
import { mock } from 'node:test'
import { expect } from 'chai'
import type { EpochDocument } from '../../../node/mesh/chain/schemas.ts'
import { document, eventually, LONGEST_START_MS, Stage, type RunningProcess } from '../../helpers/processes.ts'

const FIVE_YEARS = 1827

describe('the proofs of a mesh that grows old', function () {
  this.timeout(LONGEST_START_MS)
  this.bail(true)
  let stage: Stage
  let node: RunningProcess
  /** For each kind of proof, the words that verify it and what was printed for a stranger. */
  const made = new Map<string, { words: string[]; checkpoint: string; meshId: string }>()
  const did = (...args: string[]) => stage.did('one', args)
  const epoch = (height: number | 'latest') =>
    document<EpochDocument>(stage.path('one'), `epochs/show?height=${height}`)
  const reach = (height: number) =>
    eventually(`epoch ${height}`, async () => ((await epoch('latest'))?.height ?? 0) >= height, LONGEST_START_MS)

  /** Only the verifier's calendar moves, because the node has its own process. */
  async function later(days: number, where: string, words: string[]): Promise<string> {
    const now = Date.now() + days * 86_400_000
    const clock = mock.method(Date, 'now', () => now)
    const { code, stdout, stderr } = await stage.kairos(where, words).finally(() => clock.mock.restore())
    return code === 0 ? `valid\n${stdout}` : stderr
  }

  async function make(kind: string, ...args: string[]): Promise<void> {
    const { code, stderr } = await stage.kairos('one', [...args, '-o', stage.path(kind)])
    expect(code, stderr).to.equal(0)
    const [, words, checkpoint, meshId] = /kairos (.*) --checkpoint (\S+)[^]*--genesis (\S+)/.exec(stderr)!
    made.set(kind, { words: words!.split(' '), checkpoint: checkpoint!, meshId: meshId! })
  }

  before(async () => {
    stage = await Stage.open()
    await did('init', '--name', 'one', '--profile', 'test')
    await writeFile(stage.path('report'), 'a report')
    node = await stage.runApart('one')
  })
  after(() => stage.close())

  it('are made from the first moment on, with a checkpoint that a stranger can use in five years', async () => {
    await did('name', 'set', 'site', (await did('add', '-Q', stage.path('report'))).trim())
    await make('name', 'name', 'prove', 'site')
    await did('validator', 'move', 'policy', 'trustingMs=365d')
    await did('validator', 'move', 'resolution', stage.path('report'), '--name', 'terms')
    await make('resolution', 'validator', 'prove', 'terms')
    await make('stamp', 'time', 'stamp', stage.path('report'))
    await make('stable', 'stable', '--wait')
    await make('epoch', 'epoch', 'export', '2')
    for (const { words, checkpoint, meshId } of made.values()) {
      expect(await later(0, 'stranger', [...words, '--genesis', meshId])).to.match(/^valid/)
      expect(await later(FIVE_YEARS, 'stranger', [...words, '--checkpoint', checkpoint])).to.match(/^valid/)
    }
  })

  it('are verified by the trust of a member, unless a flag names another', async () => {
    for (const { words, meshId } of made.values()) {
      expect(await later(300, 'one', words)).to.include('the node one, which is a member')
      expect(await later(FIVE_YEARS, 'one', words)).to.include('the node one, which made this proof')
      expect(await later(300, 'one', [...words, '--genesis', meshId])).to.include('E_LIGHT_TRUST_EXPIRED')
      expect(await later(300, 'one', [...words, '--genesis', meshId, '--trusting-period', '365d'])).to.match(/^valid/)
    }
    await rm(stage.path('one/mesh/proofs'))
    for (const { words } of made.values())
      expect(await later(FIVE_YEARS, 'one', words)).to.include('the node one, which has the same epoch')
  })

  it('are verified beside a stopped member, except for the signatures of those who have left', async () => {
    await node.stop()
    const file = stage.path('one/mesh/trust.json')
    const known = JSON.parse(await readFile(file, 'utf8'))
    const verified = (kind: string, days: number) => later(days, 'one', made.get(kind)!.words)
    expect(await verified('epoch', 300)).to.include('which is a member')
    expect(await verified('epoch', 400)).to.include('the node one cannot vouch for epoch 2')
    // The node would have written these if it had run for another hundred days.
    const head = { ...known.head, timeMs: Date.now() + 100 * 86_400_000 }
    await writeFile(file, JSON.stringify({ ...known, head }))
    for (const kind of made.keys()) expect(await verified(kind, 400)).to.include('which trusts the validators')
    await writeFile(file, JSON.stringify({ ...known, head, members: [] }))
    for (const kind of ['stamp', 'stable']) expect(await verified(kind, 400)).to.include('its signers have left')
  })

  it('are exported from pins when the epochs have been pruned', async () => {
    node = await stage.runApart('one')
    for (const height of [2, 3]) await did('pin', 'add', (await epoch(height))!.cid, '--wait')
    await did('validator', 'move', 'policy', 'epochMs=10ms', 'idleEpochMs=10ms')
    await node.stop()
    node = await stage.runApart('one', [], { env: { KAIROS_MESH_KEEP_EPOCHS: '16' } })
    await reach(30)
    await eventually('the epochs are pruned', async () => (await epoch(4)) === undefined)
    await make('pinned', 'epoch', 'export', '2')
    const words = [...made.get('pinned')!.words, '--checkpoint', made.get('epoch')!.checkpoint]
    expect(await later(FIVE_YEARS, 'stranger', words)).to.match(/^valid/)
    expect((await stage.kairos('one', ['epoch', 'show', '3'])).stderr).to.include('the signatures are in epoch 4')
  })

  it('are exported from a segment that the owner has kept under another name', async () => {
    await node.stop()
    node = await stage.runApart('one')
    // The node has pruned until now, so only a segment that has not begun is certain to be whole.
    const from = 256 * Math.ceil((await epoch('latest'))!.height / 256) + 1
    const to = from + 255
    const pinned = async () =>
      RegExp(`(baf\\w+).*epochs ${from}-${to}`).exec(await did('pin', 'ls', '--features', '-l'))?.[1]
    await did(
      'pin',
      'add',
      await eventually('the segment is pinned', pinned, LONGEST_START_MS),
      '--name',
      'kept',
      '--wait',
    )
    const kept = await Promise.all([from, from + 43, to].map(epoch))
    await node.stop()
    node = await stage.runApart('one', [], { env: { KAIROS_MESH_KEEP_EPOCHS: '16' } })
    await eventually('the segment is pruned', async () => (await epoch(to + 1)) === undefined, LONGEST_START_MS)
    for (const { height, cid } of kept.map((one) => one!)) {
      await make(`epoch-${height}`, 'epoch', 'export', String(height))
      const words = [...made.get(`epoch-${height}`)!.words, '--checkpoint', `${height}:${cid}`]
      expect(await later(FIVE_YEARS, 'stranger', words)).to.match(/^valid/)
    }
  })
})

import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import type {
  CellDocument,
  EpochRow,
  PinListDocument,
  QueryRow,
  ValidatorsDocument,
} from '../../../node/app/start/operations.ts'
import { Checkout } from '../../helpers/checkout.ts'
import { ask, writeTree } from '../../helpers/content/gateway.ts'
import { document, eventually, LONGEST_START_MS, Stage, type RunningProcess } from '../../helpers/processes.ts'
import { isSince } from '../../helpers/releases.ts'

const PROFILE = ['--profile', 'test', '-q']

/** Defines the tests of a cell in which one node runs this release. */
export function testTogether(release: string): void {
  describe(`a node of release ${release} and one of today`, () => {
    const knowsVersion5 = isSince(release, '754b92c')
    let checkout: Checkout | undefined
    let stage: Stage
    let oldNode: RunningProcess
    const did = (node: string, ...args: string[]): Promise<string> => stage.did(node, args, binOf(node))
    const read = async <T>(node: string, ...args: string[]): Promise<T> =>
      JSON.parse(await did(node, ...args, '--json')) as T
    const rows = async <T>(node: string, ...args: string[]): Promise<T[]> =>
      (await did(node, ...args, '--json')).split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as T]))
    const binOf = (node: string): { bin?: string } => (node === 'old' ? { bin: checkout!.bin } : {})

    before(async function () {
      this.timeout(2 * LONGEST_START_MS)
      checkout = await Checkout.of(release)
      // What it said stands in the recorded frames, which are always tried.
      if (checkout === undefined) return this.skip()
      stage = await Stage.open()
      await did('old', 'init', '--name', 'old', ...PROFILE)
      oldNode = await stage.runApart('old', [], binOf('old'))
      const ticket = (await did('old', 'invite', '--role', 'full', '--rights', 'issue', '-q')).trim()
      await did('new', 'join', ticket, '--name', 'new', ...PROFILE)
      await stage.run('new')
    })
    after(async () => {
      await stage?.close()
      await checkout?.remove()
    })

    it('vote in one cell, whichever of them leads', async () => {
      for (const leader of ['old', 'new']) {
        const cell = await eventually('both have a vote', async () => {
          const cell = await document<CellDocument>(stage.path('new'), 'cell')
          return cell !== undefined && cell.voters.length === 2 && cell.leader !== null && cell
        })
        const now = cell.names[cell.leader!]!
        if (now !== leader) await did(now, 'cell', 'transfer', leader)
        await did('old', 'members', 'label', 'new', `led-by=${leader}`)
        expect(await did('new', 'members')).to.include(`led-by=${leader}`)
      }
    })

    if (!isSince(release, '1d45bbe'))
      it('invite no limited member, and name the node to upgrade', async () => {
        const { stderr } = await stage.kairos('new', ['invite', '--role', 'light', '--allow', 'signal.write'])
        expect(stderr).to.include('E_MEMBER_OUTDATED').and.include('start old with this release')
      })

    if (!isSince(release, '0b7743f'))
      it('list the tickets that the new one has made, and void none before the old one is upgraded', async () => {
        const { id } = await read<{ id: string }>('new', 'invite', '--role', 'light')
        const { tickets, gaps } = await read<{ tickets: { id: string }[]; gaps: unknown[] }>('new', 'invite', 'ls')
        expect([tickets.some((ticket) => ticket.id === id), gaps]).to.deep.equal([
          true,
          [{ name: 'old', reason: 'outdated' }],
        ])
        const { stderr } = await stage.kairos('new', ['invite', 'rm', id])
        expect(stderr).to.include('E_MEMBER_OUTDATED').and.include('start old with this release')
      })

    if (!knowsVersion5)
      it('have no mesh clock while the validator is the old one, and say so', async () => {
        await eventually('the old node is named', async () => {
          const { sources } = await read<{ sources: { state: string }[] }>('new', 'time', 'sources')
          return sources[0]?.state === 'unsupported'
        })
        const time = await read<{ hostAheadMs: number }>('new', 'time')
        expect(time).to.include({ state: 'listening', boundMs: null })
        expect(time.hostAheadMs).to.be.closeTo(0, 100)
        expect((await stage.kairos('new', ['doctor'])).stdout).to.match(/have no mesh clock:\s+old/)
      })

    it('keep each other’s pins', async () => {
      for (const [by, other] of [
        ['old', 'new'],
        ['new', 'old'],
      ] as const) {
        const text = `from ${by}`
        const added = await stage.did(by, ['add', '-Q', '-', '--name', by, '--pin', '--rmin', '2', '--wait'], {
          ...binOf(by),
          input: text,
        })
        const cid = added.trim().split('\n').at(-1)!
        expect(await did(other, 'cat', cid)).to.equal(text)
        const { pins } = await read<PinListDocument>(other, 'pin', 'ls')
        expect(pins.map((pin) => pin.cid)).to.include(cid)
      }
    })

    it('shorten no pin by an import or an update, and lift an expiry', async () => {
      const add = async (input: string) => (await stage.did('new', ['add', '-Q', '-', '--pin'], { input })).trim()
      const [lasting, preview] = [await add('lasting'), await add('preview')]
      const expiryOf = async (cid: string) => (await read<{ expires: string | null }>('old', 'pin', 'ls', cid)).expires
      await did('old', 'pin', 'add', preview, '--expire-in', '1h')
      await did('new', 'pin', 'update', preview, lasting, '--keep')
      const line = JSON.stringify({ cid: lasting, name: 'draft', expires: '2999-01-01 00:00:00 +0000' })
      expect(await stage.did('new', ['state', 'import', '-'], { input: line })).to.include('line 1')
      expect(await expiryOf(lasting)).to.equal(null)
      await did('new', 'pin', 'add', preview, '--expire-in', 'never')
      expect(await expiryOf(preview)).to.equal(null)
    })

    if (release === '5d40c5f')
      it('import each other’s exports, also of a pin with claims', async () => {
        const cid = (await stage.did('new', ['add', '-Q', '-', '--pin'], { input: 'followed' })).trim()
        await did('new', 'name', 'set', 'model', cid)
        await did('new', 'pin', 'add', '@model', '--follow')
        const input = await did('new', 'state', 'export')
        expect(input).to.include('"kind":"name"')
        expect(await stage.did('old', ['state', 'import', '-'], { ...binOf('old'), input })).not.to.include('refused')
      })

    it('agree on a name only if the old one knows the command', async () => {
      const cid = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
      const { code, stderr } = await stage.kairos('new', ['name', 'set', 'site', cid])
      if (release === '6a3f853') {
        expect(code).to.equal(4)
        expect(stderr).to.match(/E_MEMBER_OUTDATED: .+ does not know the command name-set yet/)
      } else {
        expect(await did('old', 'name', 'get', 'site')).to.include(cid)
      }
    })

    if (release === '754b92c')
      it('add no WhatsApp channel, and name the node to upgrade', async () => {
        const flags = ['--whatsapp', 'http://127.0.0.1:9/v23.0/1', '--recipients', '15551234567', '--access-token', 'k']
        const { stderr } = await stage.kairos('new', ['channel', 'add', 'chat', ...flags])
        expect(stderr).to.include('E_MEMBER_OUTDATED').and.include('start old with this release')
      })

    if (release === '754b92c')
      it('deploy no function, and name the node to upgrade', async () => {
        await writeFile(stage.path('hello.js'), 'export default { fetch: () => new Response() }')
        const { stderr } = await stage.kairos('new', ['function', 'deploy', 'hello', stage.path('hello.js')])
        expect(stderr).to.include('E_MEMBER_OUTDATED').and.include('start old with this release')
      })

    if (release === '1d45bbe')
      it('serve a newly packed function on both, and name the node that lacks locales and assets', async () => {
        const [file, job] = [stage.path('hello.js'), stage.path('date.js')]
        const date = "new Date(0).toLocaleDateString('de')"
        await writeFile(file, `export default { fetch: () => new Response(${date}) }`)
        const deploy = ['function', 'deploy', 'hello', file]
        expect((await stage.kairos('new', deploy)).stderr).to.include('old runs an earlier release')
        for (const node of ['old', 'new']) {
          const { port, host } = new URL(await did(node, 'function', 'url', 'hello'))
          expect((await ask(port, '/', { host })).text).to.include('1970')
        }
        const assets = await writeTree(stage.path('public'), { 'a.txt': 'a' })
        expect((await stage.kairos('new', [...deploy, '--assets', assets])).stderr).to.include('start old with this')
        await writeFile(job, `export default () => ${date}`)
        expect(await read('new', 'job', 'run', job)).to.include({ node: 'new', stdout: '1.1.1970\n' })
        await did('new', 'function', 'rm', 'hello', '--yes')
      })

    if (release === '754b92c')
      it('run scripts with web APIs on the upgraded node, and otherwise name the node to upgrade', async () => {
        const [job, plain, web] = ['job.js', 'plain.js', 'web.js'].map((name) => stage.path(name))
        await writeFile(job, 'export default () => new Response().status')
        await writeFile(plain, 'export default { status: () => 0 }')
        await writeFile(web, 'export default { status: () => new Response().status }')
        const lead = async (node: string) => {
          const now = await eventually('the cell has a leader', async () => {
            const cell = await document<CellDocument>(stage.path('new'), 'cell')
            return cell?.names[cell.leader!]
          })
          if (now !== node) await did(now, 'cell', 'transfer', node)
        }
        await did('new', 'members', 'label', 'old', 'release=old')
        const onOld = await stage.kairos('new', ['job', 'run', job, '--label', 'release=old'])
        expect(onOld.stderr).to.include('upgrade old')
        for (const leader of ['old', 'new']) {
          await lead(leader)
          expect(await did('new', 'job', 'run', job, leader)).to.include('200')
        }
        await did('new', 'collective', 'start', 'web', web, '--count', '2')
        await did('new', 'agent', 'start', 'later', plain)
        await did('new', 'agent', 'move', 'later', 'old')
        await did('new', 'agent', 'update', 'later', web)
        for (const agent of ['web.0', 'web.1', 'later'])
          expect(await did('new', 'agent', 'ask', agent, 'status')).to.include('200')
        await did('new', 'agent', 'move', 'later', 'old')
        expect((await stage.kairos('new', ['agent', 'ask', 'later', 'status'])).stderr).to.include('upgrade old')
        expect(await did('old', 'agent', 'ls')).to.include('later')
        await did('new', 'agent', 'rm', 'later', '--yes')
        await did('new', 'collective', 'rm', 'web', '--yes')
      })

    if (knowsVersion5)
      it('publish what either of them has added', async () => {
        for (const [by, other] of [
          ['old', 'new'],
          ['new', 'old'],
        ]) {
          const cid = (
            await stage.did(by, ['add', '-Q', '-', '--pin', '--public'], { ...binOf(by), input: `public of ${by}` })
          ).trim()
          expect(await read(other, 'pin', 'ls', cid)).to.include({ public: true })
        }
      })

    if (!knowsVersion5)
      it('refuse a public pin before they agree on the pin, and name the node to upgrade', async () => {
        const input = 'not public yet'
        const cid = (await stage.did('new', ['add', '-Q', '-'], { input })).trim()
        const follow = release === '6a3f853' ? [] : [['pin', 'add', '@draft', '--follow', '--public']]
        if (follow.length > 0) await did('new', 'name', 'set', 'draft', cid)
        for (const args of [
          ['add', '-', '--pin', '--public'],
          ['pin', 'add', cid, '--public'],
          ['pin', 'add', cid, '--outside'],
          ...follow,
          ['job', 'plan', cid],
          ['kv', 'put', 'mode', 'fast'],
          ['token', 'create', 'shop', '--allow', 'pin.read'],
        ]) {
          const { stderr } = await stage.kairos('new', args, { input })
          expect(stderr, args.join(' ')).to.match(/E_MEMBER_OUTDATED: old .*\n +start old with this release/)
        }
        expect(await did('old', 'pin', 'ls')).not.to.include(cid)
      })

    if (!knowsVersion5)
      it('tell today’s command line to restart the old node for a new verb or flag', async () => {
        expect((await stage.kairos('old', ['kv', 'get', 'mode'])).stderr).to.match(
          /needs an upgrade\n.*restart the node/,
        )
        const { stderr } = await stage.kairos('old', ['add', '-', '--pin', '--public'], { input: 'public' })
        expect(stderr).to.match(/does not know --public and needs an upgrade\n.*restart the node/)
      })

    it('have the same epochs, and answer each other', async () => {
      const [last] = await rows<EpochRow>('old', 'epoch', 'ls', '--limit', '1')
      const at = ['epoch', 'ls', '--from', String(last!.height), '--limit', '1']
      const same = await eventually('the other has it', async () => (await rows<EpochRow>('new', ...at))[0])
      expect(same.cid).to.equal(last!.cid)
      for (const node of ['old', 'new']) {
        const answers = await rows<QueryRow>(node, 'query', 'status', '--all')
        expect(answers.map(({ name, error }) => [name, error]).sort()).to.deep.equal([
          ['new', undefined],
          ['old', undefined],
        ])
      }
    })

    if (!knowsVersion5)
      it('switch the arithmetic only after the upgrade, and then turn the release away', async function () {
        this.timeout(3 * LONGEST_START_MS)
        const motion = ['validators', 'move', 'policy', 'arithmetic=sites']
        expect((await stage.kairos('new', motion)).stderr).to.include(
          'need an upgrade before they can read this motion: old',
        )
        if (release !== '5d40c5f') return
        const [before, after] = [stage.path('before'), stage.path('after')]
        await did('old', 'epoch', 'export', 'latest', '-o', before)
        await oldNode.stop()
        await stage.run('old')
        await stage.did('old', motion)
        await eventually('both have switched', async () => (await did('new', 'validators')).includes('signal sites'))
        await did('new', 'epoch', 'export', 'latest', '-o', after)
        for (const file of [before, after])
          expect(await read('new', 'epoch', 'verify', file)).to.include({ recomputed: true })
        const ticket = (await stage.did('old', ['invite', '--role', 'light', '-q'])).trim()
        const { stderr } = await stage.kairos('late', ['join', ticket, '--name', 'late', ...PROFILE], binOf('old'))
        expect(stderr).to.include('E_VERSION_UNSUPPORTED')
        await stage.did('late', ['join', ticket, '--name', 'late', ...PROFILE])
      })

    if (knowsVersion5)
      it('decide epochs in a quiet chain whose validator is the old node', async () => {
        type Status = { chain: { role: string; problem: unknown } }
        const chainOf = async (node: string) => (await read<Status>(node, 'status')).chain
        for (const idleEpochMs of [3_600_000, 7_200_000]) {
          await did('old', 'validators', 'move', 'policy', `idleEpochMs=${idleEpochMs}`)
          for (const node of ['old', 'new'])
            await eventually(`the policy holds at ${node}`, async () => {
              return (await read<ValidatorsDocument>(node, 'validators')).policy.idleEpochMs === idleEpochMs
            })
        }
        expect(await chainOf('old')).to.include({ role: 'validator', problem: null })
        expect(await chainOf('new')).to.include({ problem: null })
      })

    if (release === '69ccb81')
      it('sign their clocks only after the upgrade and a motion, and then turn the release away', async function () {
        this.timeout(3 * LONGEST_START_MS)
        const motion = ['validator', 'move', 'policy', 'clocks=on']
        const shows = (node: string, pattern: RegExp) =>
          eventually(`${node} shows ${pattern}`, async () => pattern.test(await stage.did(node, ['coherence'])))
        await shows('new', /^T_sync +1\.00 .*\nT_global +- +not signed until these nodes are upgraded: old$/m)
        expect((await stage.kairos('new', motion)).stderr).to.include('before they can read this motion: old')
        expect(await stage.did('old', ['coherence'])).to.match(/^mesh: /m)
        const [before, after] = [stage.path('before'), stage.path('after')]
        await did('old', 'epoch', 'export', 'latest', '-o', before)
        await oldNode.stop()
        await stage.run('old')
        await shows('old', /^T_sync +1\.00 .*\nT_global +- +not signed, because the mesh has not passed the motion/m)
        await eventually('the motion is accepted', async () => (await stage.kairos('old', motion)).code === 0)
        await shows('new', /^T_global +1\.00 +locked, with 2 of 2 voters in step; signed in epoch/m)
        await did('new', 'epoch', 'export', 'latest', '-o', after)
        for (const file of [before, after])
          expect(await read('new', 'epoch', 'verify', file)).to.include({ recomputed: true })
        const ticket = (await stage.did('old', ['invite', '--role', 'light', '-q'])).trim()
        const { stderr } = await stage.kairos('late', ['join', ticket, '--name', 'late', ...PROFILE], binOf('old'))
        expect(stderr).to.include('E_VERSION_UNSUPPORTED')
      })

    if (release === '754b92c')
      it('switch to summaries only after the upgrade, and then turn the release away', async function () {
        this.timeout(3 * LONGEST_START_MS)
        const motion = ['validators', 'move', 'policy', 'summaries=on']
        expect((await stage.kairos('new', motion)).stderr).to.include('before they can read this motion: old')
        const before = stage.path('before')
        await did('old', 'epoch', 'export', 'latest', '-o', before)
        await oldNode.stop()
        await stage.run('old')
        await eventually('the motion is accepted', async () => (await stage.kairos('old', motion)).code === 0)
        await eventually('both have switched', async () => /summaries: +on/.test(await did('new', 'validators')))
        expect(await read('new', 'epoch', 'verify', before)).to.include({ recomputed: true })
        const ticket = (await stage.did('old', ['invite', '--role', 'light', '-q'])).trim()
        const { stderr } = await stage.kairos('late', ['join', ticket, '--name', 'late', ...PROFILE], binOf('old'))
        expect(stderr).to.include('E_VERSION_UNSUPPORTED')
      })
  })
}

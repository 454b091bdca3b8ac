import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import type {
  CellDocument,
  EpochRow,
  PinListDocument,
  QueryRow,
  ValidatorsDocument,
} from '../../../node/app/start/operations.ts'
import { Checkout } from '../../helpers/checkout.ts'
import { command } from '../../helpers/compute/wasm-text.ts'
import { document, eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'

const PROFILE = ['--profile', 'test', '-q']

describe(`a node of release ${LAST_RELEASE} and one of today`, () => {
  let checkout: Checkout | undefined
  let stage: Stage
  const did = (node: string, ...args: string[]): Promise<string> => stage.did(node, args, binOf(node))
  const read = async <T>(node: string, ...args: string[]): Promise<T> =>
    JSON.parse(await did(node, ...args, '--json')) as T
  const rows = async <T>(node: string, ...args: string[]): Promise<T[]> =>
    (await did(node, ...args, '--json')).split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as T]))
  const binOf = (node: string): { bin?: string } => (node === 'old' ? { bin: checkout!.bin } : {})

  before(async function () {
    this.timeout(2 * LONGEST_START_MS)
    checkout = await Checkout.of(LAST_RELEASE)
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    await did('old', 'init', '--name', 'old', ...PROFILE)
    await stage.runApart('old', [], binOf('old'))
    const ticket = (await did('old', 'invite', '--role', 'full', '--rights', 'issue', '-q')).trim()
    await did('new', 'join', ticket, '--name', 'new', ...PROFILE)
    await stage.run('new')
  })
  after(() => stage?.close())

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

  it('are told by `doctor` which of them to upgrade', async () => {
    const doctor = async (): Promise<string> => (await stage.kairos('new', ['doctor'])).stdout
    await eventually('it names the old node', async () =>
      /earlier release.*: old\n +upgrade old\n/.test(await doctor()),
    )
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
    await did('old', 'pin', 'add', preview, '--for', '1h')
    await did('new', 'pin', 'update', preview, lasting, '--keep')
    const line = JSON.stringify({ cid: lasting, name: 'draft', expires: '2999-01-01 00:00:00 +0000' })
    expect(await stage.did('new', ['state', 'import', '-'], { input: line })).to.include('line 1')
    expect(await expiryOf(lasting)).to.equal(null)
    await did('new', 'pin', 'add', preview, '--for', 'never')
    expect(await expiryOf(preview)).to.equal(null)
  })

  it('agree on a name', async () => {
    const cid = (await stage.did('old', ['add', '-Q', '-'], { ...binOf('old'), input: 'a site' })).trim()
    await did('new', 'name', 'set', 'site', cid)
    expect(await did('old', 'name', 'get', 'site')).to.include(cid)
  })

  it('sync a folder with symbolic links, each through its own copy of the cell’s state', async () => {
    await mkdir(stage.path('old-docs'))
    await did('old', 'folder', 'add', stage.path('old-docs'), '--name', 'docs')
    await did('old', 'folder', 'share', 'docs', 'new', '--yes')
    await did('old', 'folder', 'symlinks', 'docs', 'on')
    await did('new', 'folder', 'join', 'docs', stage.path('new-docs'))
    for (const [by, other] of [
      ['old', 'new'],
      ['new', 'old'],
    ]) {
      await writeFile(stage.path(`${by}-docs`, by), by)
      await eventually('the file arrives', () => readFile(stage.path(`${other}-docs`, by)).catch(() => false))
      expect(await did(by, 'folder', 'status', 'docs', '--wait')).to.include('in sync')
    }
  })

  it('run an agent, which keeps its state when it moves between them', async () => {
    const script = stage.path('counter.js')
    await writeFile(script, 'export default { add: (_, me) => (me.state.total = (me.state.total ?? 0) + 1) }')
    await did('old', 'agent', 'start', 'counter', script)
    for (const [at, node] of ['old', 'new', 'old'].entries()) {
      await did('new', 'agent', 'move', 'counter', node)
      expect(Number(await did('new', 'agent', 'ask', 'counter', 'add'))).to.equal(at + 1)
    }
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

  it('invite a guest to a folder only while the old node is no owner, and then go on syncing', async () => {
    const ticket = (await did('new', 'invite', '--role', 'light', '-q')).trim()
    await did('guest', 'join', ticket, '--name', 'guest', ...PROFILE)
    const guest = await stage.run('guest')
    await did('old', 'folder', 'share', 'docs', 'new', '--as', 'owner', '--yes')
    const { peerId } = await read<{ peerId: string }>('guest', 'id')
    const invite = ['folder', 'share', 'docs', peerId, '--as', 'reader']
    expect((await stage.kairos('new', invite)).stderr).to.match(/old runs release 0\.9\.0.*upgrade old/s)
    await did('new', 'folder', 'share', 'docs', 'old', '--as', 'writer')
    await did('new', ...invite)
    await did('guest', 'folder', 'join', 'docs', stage.path('guest-docs'))
    await did('old', 'folder', 'status', 'docs', '--wait')
    await rename(stage.path('old-docs', 'new'), stage.path('old-docs', 'renamed'))
    await writeFile(stage.path('old-docs', 'later'), 'later')
    await writeFile(stage.path('new-docs', 'reply'), 'reply')
    for (const node of ['guest', 'old', 'new'])
      for (const [name, text] of Object.entries({ old: 'old', renamed: 'new', later: 'later', reply: 'reply' }))
        await eventually(`${name} at ${node}`, async () => {
          return (await readFile(stage.path(`${node}-docs`, name), 'utf8').catch(() => '')) === text
        })
    await guest.stop()
  })

  it('confirm the results of jobs that the old node has stored', async () => {
    const how = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
    const { privateKey } = await crypto.subtle.generateKey(how, true, ['sign'])
    const programs = {
      'dice.wasm': command('(drop (call $random (i32.const 100) (i32.const 16))) (call $print (i32.const 16))'),
      'sign.js': `const how = ${JSON.stringify(how)}, jwk = ${JSON.stringify(await crypto.subtle.exportKey('jwk', privateKey))}
        const key = await crypto.subtle.importKey('jwk', jwk, how, false, ['sign'])
        export default async () => [Math.random(), ...new Uint8Array(await crypto.subtle.sign(how, key, Uint8Array.of(7)))]`,
    }
    for (const node of ['old', 'new']) await did('old', 'members', 'label', node, `is=${node}`)
    for (const [name, program] of Object.entries(programs)) {
      await writeFile(stage.path(name), program)
      const run = (...flags: string[]) => read<{ result: string }>('new', 'job', 'run', stage.path(name), ...flags)
      const { result } = await run('--label', 'is=old')
      expect(await run()).to.include({ result, isRemembered: true })
      for (let count = 0; count < 2; count++)
        expect(await run('--label', 'is=new', '--rerun')).to.include({ result, state: 'done', node: 'new' })
    }
  })

  it('let a stored result stand that today’s engine computes differently', async () => {
    await writeFile(stage.path('clock.js'), 'export default () => performance.now()')
    const run = (...flags: string[]) => read<{ result: string }>('new', 'job', 'run', stage.path('clock.js'), ...flags)
    const { result } = await run('--label', 'is=old')
    const again = await run('--label', 'is=new', '--rerun')
    expect(again).to.include({ result, state: 'done', node: 'new' })
    expect(again.reason).to.include('the stored result stands')
    expect(again.runtime).not.to.include('QuickJS')
  })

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
})

describe('a node of release 0.8.0', () => {
  it('is refused, and named as the one to upgrade', async function () {
    this.timeout(2 * LONGEST_START_MS)
    const old = { bin: ((await Checkout.of('0b7743f')) ?? this.skip()).bin }
    const stage = await Stage.open()
    try {
      await stage.did('attic', ['init', '--name', 'attic', ...PROFILE], old)
      await stage.runApart('attic', [], old)
      const ticket = (await stage.did('attic', ['invite', '-q'], old)).trim()
      const { stderr } = await stage.kairos('new', ['join', ticket, '--name', 'new', ...PROFILE])
      expect(stderr).to.match(/E_VERSION_UNSUPPORTED.*attic runs a release before 0\.9\.0; upgrade it/)
    } finally {
      await stage.close()
    }
  })
})

describe('a name that release 0.8.0 has set', () => {
  it('pins its content after the upgrade, unless that is gone', async function () {
    this.timeout(2 * LONGEST_START_MS)
    const checkout = await Checkout.of('0b7743f')
    if (checkout === undefined) return this.skip()
    const [stage, old] = [await Stage.open(), { bin: checkout.bin }]
    try {
      await stage.did('one', ['init', '--name', 'one', ...PROFILE], old)
      const running = await stage.runApart('one', [], old)
      const add = async (input: string, ...flags: string[]) =>
        (await stage.did('one', ['add', '-Q', '-', ...flags], { ...old, input })).trim()
      const cids = { kept: await add('kept'), gone: await add('gone', '--only-hash') }
      for (const [name, cid] of Object.entries(cids)) await stage.did('one', ['name', 'set', name, cid], old)
      await running.stop()
      await stage.run('one')
      await eventually('it is pinned', async () => (await stage.kairos('one', ['pin', 'ls', cids.kept])).code === 0)
      await stage.did('one', ['repo', 'gc'])
      expect(await stage.did('one', ['cat', '@kept'])).to.equal('kept')
      expect(await stage.did('one', ['pin', 'ls'])).not.to.include(cids.gone)
    } finally {
      await stage.close()
    }
  })
})

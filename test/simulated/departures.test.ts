import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { loadRoutes } from '../../node/app/start/api-document.ts'
import { listWords } from '../../node/base/cli/typed-words.ts'
import { Household } from '../helpers/cell/household.ts'
import { memoryIo } from '../helpers/memory-io.ts'
import { eventually } from '../helpers/processes.ts'
import { callApi, pushLines } from '../helpers/sensing/kept-readings.ts'
import { createWholeProgram } from '../helpers/whole-program.ts'

let mesh: Household

/** Both return the refusal, or an empty text. */
async function type(at: string, line: string): Promise<string> {
  const { code, stderr } = await mesh.kairos(at, ...line.split(' '))
  return code === 0 ? '' : stderr
}
async function post(at: string, route: string, params: object): Promise<string> {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(params) }
  const text = await (await callApi(mesh.stage, at, `/api/v1/${route}`, init)).text()
  return /"code":"E_/.test(text) ? text : ''
}

/** A replacement is not refused. It waits, and goes on by itself. */
async function replace(node: string, invite: () => Promise<string>): Promise<string> {
  const findOpen = async () => (await (await callApi(mesh.stage, 'desk', '/api/v1/replacements')).json()).replacements
  if ((await findOpen()).length === 0) {
    await mesh.did('next', 'join', (await invite()).trim(), '--name', 'next', '--profile', 'test')
    await mesh.run('next')
    return eventually('it waits', async () => (await findOpen())[0].waiting.match(/not handed over yet: .*/)?.[0])
  }
  await eventually(`${node} is replaced`, async () => (await findOpen()).length === 0)
  return ''
}
async function inviteByRoute(peer: string): Promise<string> {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ peer }) }
  return (await (await callApi(mesh.stage, peer, '/api/v1/replacements', init)).json()).ticket
}

/** Every verb and route that takes a running node out of its cell, with a role that it takes. The page calls `peers/rm`. */
const WAYS = {
  'member rm': ['full', (node) => type('desk', `member rm ${node}`)],
  'peer rm': ['light', (node) => type('desk', `peer rm ${node}`)],
  leave: ['full', (node) => type(node, 'leave --yes')],
  'member replace': ['full', (node) => replace(node, () => mesh.did(node, 'member', 'replace', node, '-q'))],
  '/api/v1/members/rm': ['light', (peer) => post('desk', 'members/rm', { peer })],
  '/api/v1/peers/rm': ['full', (peer) => post('desk', 'peers/rm', { peer })],
  '/api/v1/leave': ['full', (node) => post(node, 'leave', {})],
  '/api/v1/replacements': ['full', (node) => replace(node, () => inviteByRoute(node))],
}

/** The other verbs and routes about members. None of them removes a node. */
const OTHERS = [
  ...'always-on drain grant label ls release rename sleeps undrain'.split(' ').map((verb) => `member ${verb}`),
  ...'connect ls ping'.split(' ').map((verb) => `peer ${verb}`),
  ...'always-on drain grant label rename sleeps undrain'.split(' ').map((verb) => `/api/v1/members/${verb}`),
  ...'peers/connect peers/limits replacements/agree replacements/cancel'.split(' ').map((path) => `/api/v1/${path}`),
  // The nodes of a cell that leaves the mesh keep their data and their certificates.
  '/api/v1/leave/operator',
]

/** The files that make the change or ask for it. A new one brings a new way. */
const SOURCES = {
  'node/mesh/cell/members/removal.ts': 'It makes the change, behind the guard.',
  'node/mesh/cell/operations.ts': 'It serves `member rm` and `peer rm`.',
  'node/mesh/cell/handlers.ts': 'It serves the routes.',
  'node/mesh/cell/members/leave.ts': 'It serves `leave`.',
  'node/extras/ops/replace/successor.ts': 'It ends a replacement, in which the old member has handed in.',
  'node/mesh/cell/members/cli-members.ts': 'It is `member rm`.',
  'node/mesh/cell/members/cli-peer-rm.ts': 'It is `peer rm`.',
  'node/extras/app/page/browser/rooms/mesh/node.ts': 'It calls `peers/rm`.',
  'node/extras/app/page/browser/rooms/content/shares.ts': 'It calls `peers/rm`.',
  'node/extras/app/page/browser/light/joining.ts': 'It calls `peers/rm` for the browser that leaves.',
  'node/ops/recover/steps.ts': 'It calls `members/rm` for the nodes that a person has named as lost or stolen.',
  'node/mesh/cell/members/roster.ts': 'It repeats a revocation that the chain has.',
  'node/ops/recover/exports/import.ts': 'It repeats a revocation of another history.',
}

describe('the ways in which a node can go', () => {
  it('are all listed', async () => {
    const leavesOf = (command) => (command.commands.length === 0 ? [command] : command.commands.flatMap(leavesOf))
    const verbs = leavesOf(await createWholeProgram(memoryIo().io)).map((verb) => listWords(verb).join(' '))
    const routes = (await loadRoutes()).flatMap(({ method, path }) => (method === 'GET' ? [] : path))
    const found = [...verbs, ...routes].filter((name) => /^(\/api\/v1\/)?(member|peer|leave|replacement)/.test(name))
    assert.deepEqual(found.sort(), [...Object.keys(WAYS), ...OTHERS].sort())
    const change =
      /type: '(member-remove|certificate-revoke)'|\bcell(\(\)|!)?\.(remove|leave)\(|[(,] ?remove(Member|Peer), \{|typeof remove(Member|Peer)/
    const sources = globSync('node/**/*.ts').filter((file) => change.test(readFileSync(file, 'utf8')))
    assert.deepEqual(sources.map((file) => file.replaceAll('\\', '/')).sort(), Object.keys(SOURCES).sort())
  })
})

describe('a node that goes', function () {
  this.timeout(600_000)
  const LIGHT = ['--role', 'light', '--allow', 'default', 'signal.keep']
  const add = async (node: string, text: string, ...flags: string[]): Promise<string> =>
    (await mesh.stage.did(node, ['add', '-Q', '-', ...flags], { input: text })).trim()
  const push = async (value: number): Promise<boolean> =>
    (await pushLines(mesh.stage, 'old', 'heat', [[1000 * Date.now(), value]])).ok
  const exported = () => mesh.did('desk', 'signal', 'export', 'heat')

  async function enter(...invitation: string[]): Promise<void> {
    await mesh.join('old', 'desk', ...invitation)
    await mesh.connect('old', 'desk')
  }
  const addSignal = () => mesh.succeeds('old', 'signal', 'add', 'heat', '--push', '--level', '--keep', '30d')
  async function shareFolder(): Promise<void> {
    await mkdir(mesh.stage.path('notes'))
    await mesh.did('desk', 'folder', 'add', mesh.stage.path('notes'))
    await mesh.succeeds('desk', 'folder', 'share', 'notes', await mesh.peerId('old'), '--as', 'writer')
    await mesh.succeeds('old', 'folder', 'join', 'notes', mesh.stage.path('copy'))
    await mesh.succeeds('old', 'folder', 'status', 'notes', '--wait')
  }

  beforeEach(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.keepAddress('desk')
  })
  afterEach(() => mesh.close())

  for (const [way, [role, remove]] of Object.entries(WAYS))
    it(`by ${way} stays while it has an unsent file, and then hands in that file and its readings`, async () => {
      await (role === 'full' ? enter('--sleeps', '--rights', 'issue') : enter(...LIGHT))
      await Promise.all([addSignal(), shareFolder()])
      await mesh.did('old', 'folder', 'pause', 'notes')
      await writeFile(mesh.stage.path('copy', 'todo'), 'move house')
      assert.match(await remove('old'), /old may have changes of the folder \w+ that it has not sent/)
      assert.ok(await push(8642.5), 'a node that stays takes readings')
      await mesh.did('old', 'folder', 'resume', 'notes')
      assert.equal(await remove('old'), '')
      assert.match(await exported(), /8642\.5/)
      await mesh.succeeds('desk', 'folder', 'status', 'notes', '--wait')
      assert.equal(await readFile(mesh.stage.path('notes', 'todo'), 'utf8'), 'move house')
    })

  it('acknowledges no reading that the cell does not get, during its removal or long after it', async () => {
    await enter(...LIGHT)
    await addSignal()
    const acknowledged: number[] = []
    let isOver = false
    const sensor = (async () => {
      for (let value = 1000.5; !isOver; value++, await delay(20)) if (await push(value)) acknowledged.push(value)
    })()
    await eventually('the sensor is at work', async () => acknowledged.length > 10)
    await mesh.did('desk', 'member', 'rm', 'old')
    isOver = true
    await sensor
    // In virtual time, this outlasts the two minutes after which a node that stays takes readings again.
    await delay(130_000)
    assert.equal(await push(1), false)
    const text = await exported()
    assert.deepEqual([acknowledged.length > 10, acknowledged.filter((value) => !text.includes(value))], [true, []])
  })

  it('is not taken to have nothing while it is off, and goes as lost', async () => {
    await enter(...LIGHT)
    await mesh.end('old')
    assert.match(await type('desk', 'member rm old'), /E_MEMBER_ONLY_COPY.*cannot know.*readings[^]*rm old --lost/s)
    assert.match(await type('desk', 'member rm old --dry-run'), /E_MEMBER_ONLY_COPY.*cannot know/)
    const foreseen = await mesh.did('desk', 'member', 'rm', 'old', '--lost', '--dry-run')
    assert.match(foreseen, /^would remove old\nat risk: old does not answer/)
    assert.match(await mesh.did('desk', 'member', 'rm', 'old', '--lost'), /given up: old does not answer/)
  })

  it('goes while it is off if its role or its rights let it keep nothing', async () => {
    await enter('--role', 'light', '--allow', 'kv.read')
    await mesh.join('relay', 'desk', '--role', 'relay')
    for (const node of ['old', 'relay']) {
      await mesh.end(node)
      await mesh.did('desk', 'member', 'rm', node)
    }
  })

  it('hands in its writes to registers, and is not taken to have none while it is off', async () => {
    await enter('--role', 'light', '--allow', 'reg.write')
    await mesh.did('desk', 'space', 'create', 'crew')
    await mesh.succeeds('old', 'reg', 'set', 'crew/plan', 'north')
    await mesh.end('desk')
    await mesh.did('old', 'reg', 'set', 'crew/plan', 'south')
    await mesh.end('old')
    await mesh.run('desk')
    assert.match(await type('desk', 'member rm old'), /cannot know whether it has writes to registers/)
    await mesh.run('old')
    await mesh.connect('old', 'desk')
    await mesh.did('desk', 'member', 'rm', 'old')
    assert.match(await mesh.did('desk', 'reg', 'get', 'crew/plan'), /south/)
    assert.match(await type('old', 'reg set crew/plan west'), /error/)
  })

  it('hands in the adds that wait for the cell', async () => {
    await enter(...LIGHT)
    await mesh.end('desk')
    const cid = await add('old', 'added on the train')
    await mesh.run('desk')
    await mesh.connect('old', 'desk')
    await mesh.did('desk', 'member', 'rm', 'old')
    await mesh.end('old')
    assert.equal(await mesh.did('desk', 'cat', cid), 'added on the train')
  })

  for (const role of ['light', 'witness'])
    it(`stays as a ${role} node while only it has the content of its own pin`, async () => {
      await enter('--role', role)
      const cid = await add('old', 'kept here', '--no-pin')
      await mesh.did('old', 'pin', 'add', cid, '--local', '--name', 'diary')
      assert.match(await type('desk', 'member rm old'), /only copy of diary, which it has pinned for itself/)
      if (role === 'light') await mesh.did('desk', 'pin', 'add', cid, '--wait')
      else await mesh.did('old', 'pin', 'rm', cid)
      await mesh.did('desk', 'member', 'rm', 'old')
    })

  it('stays while a folder skips one of its files, or has no other owner', async () => {
    await enter(...LIGHT)
    await mkdir(mesh.stage.path('own'))
    await mesh.succeeds('old', 'folder', 'add', mesh.stage.path('own'))
    const deep = mesh.stage.path('own', ...Array(70).fill('d'))
    await mkdir(deep, { recursive: true })
    await writeFile(`${deep}/file`, 'too deep to be synced')
    assert.match(
      await type('desk', 'member rm old'),
      /old is the last owner.*old has 1 file that the folder \w+ skips/s,
    )
    await rm(mesh.stage.path('own', 'd'), { recursive: true })
    await mesh.did('old', 'folder', 'share', 'own', 'desk', '--as', 'owner')
    await mesh.did('desk', 'member', 'rm', 'old')
  })

  for (const [at, line] of Object.entries({ desk: 'member rm old --lost', old: 'leave --yes --lost' }))
    it(`by ${line} still hands in what it can, and names the rest`, async () => {
      await enter('--sleeps')
      await Promise.all([addSignal(), shareFolder()])
      await mesh.did('old', 'folder', 'pause', 'notes')
      assert.ok(await push(8642.5))
      assert.match(await mesh.did(at, ...line.split(' ')), /given up: old may have changes of the folder/)
      assert.match(await exported(), /8642\.5/)
    })

  it('is asked nothing if it is stolen', async () => {
    await enter(...LIGHT)
    await addSignal()
    assert.ok(await push(8642.5))
    assert.equal((await mesh.json('desk', 'member', 'rm', 'old', '--stolen')).givenUp, undefined)
    assert.doesNotMatch((await mesh.kairos('desk', 'signal', 'export', 'heat')).stdout, /8642\.5/)
  })
})

import { expect } from 'chai'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { cp, mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ROOT } from '../../helpers/kairos.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { document, eventually } from '../../helpers/processes.ts'

const PAGE = readFileSync(join(ROOT, 'docs/operate/recovery.md'), 'utf8')
const PROFILE = ['--profile', 'test', '-q']
const OPERATORS = ['alpha', 'beta', 'gamma']
/** Several nodes share this machine, so each takes free ports. */
const PORTS = { KAIROS_API_PORT: '0', KAIROS_NETWORK_LISTEN: '/ip4/127.0.0.1/tcp/0' }

/** The commands of each section, with the node that the comment names. */
const SECTIONS = new Map(
  PAGE.split(/^## /m)
    .slice(1)
    .map((section) => [
      section.split('\n')[0],
      [...section.matchAll(/^(kairos .*?) +# on (\w+)$/gm)].map(([, line, node]) => ({ line, node })),
    ]),
)

describe('the commands of docs/operate/recovery.md', function () {
  this.timeout(300_000)
  const followed = new Set()
  const nodes = {}
  let mesh
  let stage
  let cid

  async function follow(title) {
    followed.add(title)
    for (const { line, node } of SECTIONS.get(title)) {
      if (line === 'kairos run') nodes[node] = await stage.run(node, PORTS)
      else {
        const script = `kairos() { "${process.execPath}" "${join(ROOT, 'node/bin.js')}" "$@"; }; ${line}`
        const env = { ...process.env, ...PORTS, KAIROS_PATH: stage.path(node) }
        await promisify(execFile)('bash', ['-c', script], { cwd: stage.path(), env })
      }
    }
  }
  const voters = (node, count) =>
    eventually(`${count} voters`, async () => (await document(stage.path(node), 'cell'))?.voters.length === count)
  async function chainGoesOn(node) {
    const height = async () => (await document(stage.path(node), 'status')).chain.height
    const before = await height()
    await eventually(`the chain of ${node} goes on`, async () => (await height()) > before + 1)
  }
  async function works(node) {
    await eventually(`${node} pins`, async () => (await stage.kairos(node, ['pin', 'add', cid])).code === 0)
    expect(await stage.did(node, ['cat', cid])).to.equal('precious')
    await chainGoesOn(node)
  }

  before(async () => {
    mesh = await Operators.open()
    stage = mesh.stage
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    nodes.one = await stage.run('one')
    await stage.did('one', ['validators', 'move', 'policy', 'epochMs=500ms', 'idleEpochMs=500ms'])
    for (const name of ['two', 'three']) {
      const ticket = (await stage.did('one', ['invite', '--role', 'full', '-q'])).trim()
      await stage.did(name, ['join', ticket, '--name', name, ...PROFILE])
      nodes[name] = await stage.run(name)
    }
    await voters('one', 3)
    const added = await stage.did('one', ['add', '-Q', '-', '--pin', '--wait'], { input: 'precious' })
    cid = added.trim().split('\n').at(-1)
    await chainGoesOn('two')
  })
  after(() => mesh.close())

  it('work on a healthy cell', async () => {
    for (const title of [
      'Before the accident',
      'The store is full',
      'The disk is full',
      'A file is damaged',
      'The clock has jumped',
    ])
      await follow(title)
    await works('one')
  })

  it('give up a disk that is gone for good', async () => {
    await nodes.three.stop()
    await rm(stage.path('three', 'blocks'), { recursive: true })
    await mkdir(stage.path('three', 'blocks'))
    expect((await stage.refusal('three')).stderr).to.include('is missing')
    await follow('A disk is missing')
    await works('three')
  })

  it('lead out of the loss of the founder, who was the only validator', async () => {
    await nodes.one.stop()
    await follow('The founder is lost')
    await voters('two', 3)
    await works('two')
  })

  it('replace a stolen key', async () => {
    await follow('A key is stolen')
    await nodes.three.stop()
    await voters('five', 3)
    await works('two')
  })

  it('lead out of the loss of a majority', async () => {
    await Promise.all([nodes.four.stop(), nodes.five.stop()])
    await follow('A majority of a cell is lost')
    await works('two')
  })

  it('lead out of the loss of everything', async () => {
    // A node that has just started gives nobody up for lost, so the mesh of the last test starts early.
    await mesh.found(OPERATORS, 500)
    await Promise.all(OPERATORS.map((name) => mesh.run(name)))
    await nodes.two.stop()
    await follow('Everything is lost')
    await works('new')
  })

  it('stop a copy', async () => {
    await nodes.new.stop()
    await cp(stage.path('new'), stage.path('copy'), { recursive: true })
    nodes.new = await stage.run('new', PORTS)
    const ticket = (await stage.did('new', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim()
    await stage.did('light', ['join', ticket, '--name', 'light', ...PROFILE])
    await stage.run('light', PORTS)
    const copy = await stage.run('copy', PORTS)
    const [address] = (await stage.json('light', ['id'])).addresses
    await eventually('the copy is told of its twin', async () => {
      for (const node of ['new', 'copy']) await stage.kairos(node, ['peer', 'connect', address])
      return (await document(stage.path('copy'), 'recovery'))?.twins.length > 0
    })
    await follow('A directory was cloned')
    expect((await copy.end).code).to.equal(0)
    const own = (await stage.did('new', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim()
    await stage.did('copy', ['join', own, '--name', 'copy', ...PROFILE])
    await stage.run('copy', PORTS)
    await stage.stopAllBut(OPERATORS)
  })

  it('continue a chain without a lost operator', async () => {
    await chainGoesOn('alpha')
    await mesh.end('gamma')
    await follow('Operators are gone for good')
    await chainGoesOn('beta')
  })

  it('have all been run', () => {
    expect([...followed]).to.have.members([...SECTIONS.keys()])
  })
})

import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

let mesh: Household

const path = (name: string) => mesh.stage.path(name)
const run = (node: string, command: string) => mesh.kairos(node, ...command.split(' '))
const did = async (node: string, command: string) => (await mesh.did(node, ...command.split(' '))).trim()
const json = async (node: string, command: string) => JSON.parse((await run(node, `${command} --json`)).stdout)
const output = (node: string, command: string) => run(node, command).then(({ stdout, stderr }) => stdout + stderr)
const says = (node: string, command: string, wanted: RegExp) =>
  eventually(`${command} on ${node} says ${wanted}`, async () => wanted.test(await output(node, command)))
const saysNot = (node: string, command: string, unwanted: RegExp) =>
  eventually(`${command} on ${node} does not say ${unwanted}`, async () => !unwanted.test(await output(node, command)))

async function publish(node: string, name: string, content: string | Buffer, flags = ''): Promise<string> {
  await mkdir(path(name), { recursive: true })
  await writeFile(path(`${name}/data`), content)
  return (await run(node, `add -rQ ${path(name)}${flags}`)).stdout.trim()
}

async function vote(node: string, on: RegExp): Promise<void> {
  const isAsked = async () => (await json(node, 'validator motions')).motions.find(({ text }) => on.test(text))
  await did(node, `validator vote ${(await eventually(`${node} is asked`, isAsked)).id}`)
}

const isConnected = async (node: string, to: string) =>
  (await json(node, 'peers')).peers.some(({ name, connected }) => name === to && connected)

describe('a partnership that ends', function () {
  this.timeout(300_000)
  let [old, open] = ['', '']

  before(async () => {
    mesh = await Household.open()
    await mesh.found('alpha', '--cell', 'alpha')
    await mesh.join('friend', 'alpha', '--operator', 'friend', '--weight', '0')
    await mesh.succeeds('friend', 'kv', 'set', 'founded', '1')
    await mesh.join('beta', 'alpha', '--operator', 'beta')
    await mesh.succeeds('beta', 'kv', 'set', 'founded', '1')
    await mesh.join('tablet', 'beta', '--role', 'light')
    for (const node of ['alpha', 'beta', 'friend']) await did(node, 'host allow mesh --space 1MiB')
    await mesh.connect('tablet', 'alpha')
    await mesh.connect('friend', 'beta')
    old = await publish('alpha', 'survey', 'before', ' --with beta,friend --wait')
    open = await publish('alpha', 'open', 'for all', ' --share mesh')
    await publish('beta', 'theirs', 'kept', ' --with alpha --wait')
    await did('alpha', 'kv set shared/door before')
    await mkdir(path('photos'))
    await writeFile(path('photos/one'), 'first')
    await did('alpha', `folder add ${path('photos')} --key-file ${path('photos.key')} --with beta`)
    await did('alpha', 'folder share photos beta')
    expect(await did('tablet', `cat ${open}/data`)).to.equal('for all')
  })
  after(() => mesh.close())

  it('lets an operator without a vote leave by itself', async () => {
    expect(await did('friend', 'leave --operator --yes')).to.include('friend is no longer an operator')
    await saysNot('alpha', 'share ls', /friend/)
    expect(await did('alpha', 'share ls')).to.match(/name +survey +beta /)
  })

  it('ends the shares, the copies and the folders of an operator that is voted out', async () => {
    await did('alpha', 'validator move remove-operator beta')
    await vote('beta', /beta leaves/)
    await saysNot('alpha', 'share ls', /beta/)
    await saysNot('alpha', 'folder status photos', /beta/)
    expect((await json('alpha', `pin status ${old}`)).hosts).to.equal(undefined)
    expect(await output('alpha', `pin add ${open} --share beta`)).to.include('knows no cell "beta"')
  })

  it('keeps the copies of that operator until they are freed', async () => {
    expect(await did('alpha', 'cat @beta/theirs/data --stale')).to.equal('kept')
    expect(await output('alpha', 'doctor --all')).to.include('still keeps')
  })

  it('gives its nodes nothing new, also of what the whole mesh may read', async () => {
    const cid = await publish('alpha', 'open', 'later', ' --share mesh')
    await did('alpha', 'kv set shared/door later')
    for (const node of ['beta', 'tablet']) {
      await mesh.dial(node, 'alpha')
      for (const command of [`cat ${cid}/data`, 'cat @alpha/open/data', 'kv get shared/door --cell alpha'])
        expect((await run(node, `${command} --timeout 8s`)).stdout, `${command} on ${node}`).not.to.include('later')
    }
  })

  it('tells its nodes so, and then refuses them', async () => {
    await says('beta', 'doctor', /has lost its seat/)
    for (const node of ['beta', 'tablet'])
      await eventually(`${node} is refused`, async () => (await mesh.dial(node, 'alpha')).includes('E_OPERATOR_LEFT'))
    expect(await isConnected('alpha', 'beta')).to.equal(false)
    expect((await json('alpha', 'doctor')).findings.filter(({ ok }) => !ok)).to.deep.equal([])
  })

  it('holds after a restart, and at an operator that joins later', async () => {
    await mesh.end('alpha')
    await mesh.run('alpha')
    await mesh.succeeds('alpha', 'kv', 'set', 'back', '1')
    await mesh.join('gamma', 'alpha', '--operator', 'gamma', '--weight', '0')
    await mesh.succeeds('gamma', 'kv', 'set', 'founded', '1')
    for (const node of ['alpha', 'gamma']) {
      const cid = await publish(node, 'news', `news of ${node}`, ' --share mesh')
      await mesh.dial('beta', node)
      expect((await run('beta', `cat ${cid}/data --timeout 8s`)).stdout).to.equal('')
    }
  })

  it('gives an operator that returns only what the mesh may read', async () => {
    await did('alpha', `validator move operator --cell beta --weight 0 --member ${await mesh.peerId('beta')}`)
    await mesh.connect('beta', 'alpha')
    await says('beta', `cat ${await publish('alpha', 'open', 'again', ' --share mesh')}/data`, /^again/)
    const cid = await publish('alpha', 'survey', 'after')
    expect((await run('beta', `cat ${cid}/data --timeout 8s`)).stdout).to.equal('')
  })
})

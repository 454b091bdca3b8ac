import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { kairos, startKairos } from '../helpers/kairos.ts'
import { startNginx } from '../helpers/servers/nginx.ts'
import { eventually, Stage } from '../helpers/processes.ts'

describe('the API behind nginx with its default settings, under a path prefix (short)', function () {
  this.bail(true)
  let stage, node, nginx, token
  const flags = () => ['--api', nginx.url, '--token', token]
  const through = (...args: string[]) => kairos([...flags(), ...args])
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    node = await stage.runApart('one')
    const read = async (name) => (await readFile(stage.path('one', name), 'utf8')).trim()
    token = await read('api.token')
    nginx = await startNginx(stage.path('nginx'), await read('api'))
    await eventually('the cell has a leader', async () => (await through('pin', 'ls')).code === 0)
  })
  after(async () => {
    await nginx?.stop()
    await stage.close()
  })

  it('takes a file and gives it back, and the journal names it', async () => {
    const bytes = randomBytes(700_000)
    await writeFile(stage.path('in'), bytes)
    const cid = (await through('add', '-Q', '--pin', stage.path('in'))).stdout.trim()
    expect((await through('get', cid, '-o', stage.path('out'))).code).to.equal(0)
    expect(bytes.equals(await readFile(stage.path('out')))).to.equal(true)
    await through('pin', 'rm', cid)
    const calls = (await through('journal', 'ls', '--kind', 'call', '--json')).stdout.trim().split('\n').map(JSON.parse)
    expect(calls.map(({ type, data }) => [type, data.subject, data.outcome])).to.deep.equal([
      ['/api/v1/add', cid, 'ok'],
      ['/api/v1/pins/rm', cid, 'ok'],
    ])
  })

  it('names the limit of nginx when an upload is over it', async () => {
    await writeFile(stage.path('large'), randomBytes(3_000_000))
    const { code, stderr } = await through('add', stage.path('large'))
    expect([code, stderr]).to.deep.equal([3, stderr])
    expect(stderr).to.include('client_max_body_size')
  })

  it('passes each event on at once', async () => {
    const { body } = await fetch(`${nginx.url}/api/v1/events`, { headers: { authorization: `Bearer ${token}` } })
    const reader = body.getReader()
    expect(Buffer.from((await reader.read()).value).toString()).to.match(/^: kairos events/)
    await reader.cancel()
  })

  it('fails a command whose node is killed in the middle of the answer', async () => {
    const child = startKairos([...flags(), 'journal', 'tail'])
    const { end } = stage.watch(child)
    await once(child.stdout, 'data')
    await node.stop('SIGKILL')
    const { code, stderr } = await end
    expect([code, stderr]).to.deep.equal([2, stderr])
    expect((await through('id')).stderr).to.include('the proxy gets no answer from the node')
  })
})

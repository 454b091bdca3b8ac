import { expect } from 'chai'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { join } from 'node:path'
import { Checkout } from '../../helpers/checkout.ts'
import type { NodeHere } from '../../helpers/here.ts'
import { ROOT } from '../../helpers/kairos.ts'
import { freePort } from '../../helpers/ports.ts'
import { LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { until } from '../../helpers/network/libp2p-pair.ts'

/** The files of the example: each block of code begins with its path. */
async function exampleFiles(): Promise<[path: string, text: string][]> {
  const page = await readFile(join(ROOT, 'docs/internals/adding-a-feature.md'), 'utf8')
  return [...page.matchAll(/```ts\n\/\/ (node\/\S+)\n(.*?)```/gs)].map(([, path, text]) => [path!, text!])
}

const GUEST_TOKEN = 'a-token-for-guests'

describe('the feature that docs/internals/adding-a-feature.md adds', () => {
  let checkout: Checkout
  let stage: Stage
  /** The command line and nodes of that checkout, in this process. */
  let here: typeof import('../../helpers/here.ts')
  let running: NodeHere | undefined
  let other: NodeHere | undefined
  let boardPort: number
  const read = async (name: string) => (await readFile(stage.path('node', name), 'utf8')).trim()
  const run = (...args: string[]) => here.kairosHere(['--path', stage.path('node'), ...args])
  const kairos = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(...args)
    expect(code, stderr).to.equal(0)
    return stdout
  }

  before(async function () {
    this.timeout(LONGEST_START_MS)
    stage = await Stage.open()
    checkout = await Checkout.ofToday()
    for (const [path, text] of await exampleFiles()) await checkout.write(path, text)
    await checkout.change('node/features.ts', (table) =>
      `import { notes } from './extras/state/notes/feature.ts'\n${table}`.replace(
        'FEATURES: readonly Feature[] = [',
        '$&\n  notes,',
      ),
    )
    await checkout.write('test/helpers/here.ts', await readFile(join(ROOT, 'test/helpers/here.ts'), 'utf8'))
    here = (await import(checkout.path('test/helpers/here.ts'))) as typeof here
    await kairos('init', '--profile', 'test')
    await kairos('config', 'set', 'notes.max_chars', '20')
    await kairos('config', 'set', 'notes.guest_token', GUEST_TOKEN)
    boardPort = await freePort()
    await kairos('config', 'set', 'notes.port', String(boardPort))
    running = await here.runHere(stage.path('node'))
  })
  after(async () => {
    await other?.stop()
    await running?.stop()
    await stage.close()
    await checkout.remove()
  })

  it('has verbs, which change what the cell agrees on', async () => {
    expect(await kairos('note', 'set', 'door', 'is painted')).to.equal('door is agreed\n')
    expect(await kairos('note', 'ls')).to.equal('door: is painted\n')
  })

  it('returns the value of an agreed command', async () => {
    expect(await kairos('note', 'set', 'door', 'is dry')).to.equal('door was: is painted\n')
  })

  it('answers its query topic', async () => {
    expect(await kairos('query', 'notes')).to.match(/^NODE +KEY +TEXT\n\S+ +door +is dry\n$/)
  })

  it('shows a line in the status, which its periodic task has written', async () => {
    expect(await kairos('status', '-l')).to.match(/^notes: +1 kept, checked 20\d\d-/m)
  })

  it('obeys its key in the configuration', async () => {
    const { code, stderr } = await run('note', 'set', 'door', 'x'.repeat(21))
    expect(code).to.equal(3)
    expect(stderr).to.include('longer than 20 characters')
  })

  it('is in the OpenAPI document, the metrics and the findings of the doctor', async () => {
    const headers = { authorization: `Bearer ${await read('api.token')}` }
    const url = await read('api')
    const get = async (path: string) => (await fetch(`${url}${path}`, { headers })).text()
    expect(await get('/api/v1/openapi.json')).to.include('"/api/v1/notes/{key}"')
    expect(await get('/metrics')).to.match(/^kairos_notes_kept_entries 1$/m)
    expect(await get('/api/v1/doctor')).to.include('"check":"notes","ok":true')
  })

  it('has a verb for a route with a parameter in its path', async () => {
    expect(await kairos('note', 'get', 'door')).to.equal('is dry\n')
  })

  it('admits a caller of its own, limits what it may do, and has the journal name it', async () => {
    const asGuest = async (...args: string[]) => (await run('--token', GUEST_TOKEN, ...args)).code
    expect(await asGuest('note', 'set', 'guests', 'were here')).to.equal(0)
    expect(await asGuest('note', 'set', 'door', 'is mine')).to.equal(8)
    let calls = ''
    await until(async () => (calls = await kairos('journal', 'ls', '--kind', 'call', '--json')).includes('E_READ_ONLY'))
    expect(calls).to.include('"PUT /api/v1/notes/{key}","data":{"subject":"door","caller":"owner","outcome":"ok"}')
    expect(calls).to.include('{"subject":"guests","caller":"guest","outcome":"ok"}')
    expect(calls).to.include('{"subject":"door","caller":"guest","outcome":"E_READ_ONLY"}')
  })

  it('answers any website on its own port, by calling a route within the process', async () => {
    const answer = await fetch(`http://127.0.0.1:${boardPort}/door`, { headers: { origin: 'https://app.example' } })
    expect(await answer.json()).to.deep.equal({ key: 'door', text: 'is dry' })
    expect(answer.headers.get('access-control-allow-origin')).to.equal('*')
    expect((await fetch(`http://127.0.0.1:${boardPort}/api/v1/status`)).status).to.equal(404)
  })

  it('upgrades a connection', async () => {
    const headers = { authorization: `Bearer ${await read('api.token')}`, connection: 'Upgrade', upgrade: 'note-feed' }
    const sent = request(`${await read('api')}/api/v1/note-feed`, { headers, agent: false })
    const [, socket, head] = await once(sent.end(), 'upgrade')
    let lines = String(head)
    socket.on('data', (chunk) => (lines += chunk))
    await kairos('note', 'set', 'window', 'is shut')
    await until(() => lines.endsWith('window\n'))
    socket.destroy()
    expect(lines).to.match(/^door\n/)
  })

  it('uses the service of another feature', async () => {
    await writeFile(stage.path('plan.txt'), 'a plan')
    const cid = (await kairos('add', '-q', stage.path('plan.txt'))).trim()
    await kairos('name', 'set', 'plan', cid)
    await kairos('note', 'set', 'plan', '@plan')
    expect(await kairos('note', 'ls')).to.include(`plan: ${cid}`)
  })

  it('can make the node not ready', async () => {
    await kairos('note', 'set', 'maintenance', 'on')
    const { code, stdout } = await run('status', '-l')
    expect(code).to.equal(5)
    expect(stdout).to.include('the cell is under maintenance')
    await kairos('note', 'set', 'maintenance', 'off')
    await kairos('status', '-l')
  })

  it('publishes its events, and reaches another node by gossip and by query', async function () {
    this.timeout(2 * LONGEST_START_MS)
    const ticket = JSON.parse(await kairos('invite', '--role', 'full', '--json')).ticket
    const joined = await here.kairosHere([
      '--path',
      stage.path('other'),
      'join',
      ticket,
      '--name',
      'other',
      '--profile',
      'test',
    ])
    expect(joined.code, joined.stderr).to.equal(0)
    other = await here.runHere(stage.path('other'))
    const seen: string[] = []
    const watching = new AbortController()
    const watch = async ({ node }: NodeHere) => {
      for await (const { type, data } of node.operations.events(undefined, watching.signal))
        seen.push(`${type} ${data['key']}`)
    }
    const watchers = [watch(running!), watch(other)]
    try {
      // Gossip is lost until the two nodes have exchanged their subscriptions.
      await until(async () => {
        await run('note', 'set', 'gate', 'is open')
        return seen.includes('note gate') && seen.includes('note.heard gate')
      })
      await until(async () => (await kairos('query', 'notes', '--all')).match(/gate +is open/g)?.length === 2)
    } finally {
      watching.abort()
      await Promise.all(watchers)
    }
  })
})

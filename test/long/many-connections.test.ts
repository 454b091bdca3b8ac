import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { WebSocketCrowd } from '../helpers/api/web-socket-crowd.ts'
import { endpointOf } from '../helpers/keys/etcd-client.ts'
import { eventually, Stage } from '../helpers/processes.ts'

const CONNECTIONS = 10_000
/** A subscribed connection takes about 20 kB, and garbage waits for a collection. */
const MOST_BYTES_EACH = 100_000

describe('a node with default settings and 10,000 WebSockets of one token', function () {
  this.timeout(600_000)
  const crowd = new WebSocketCrowd()
  let stage: Stage
  let pid: number
  let url: string
  let owner: string

  const privateBytes = async () =>
    1024 * Number(/^RssAnon:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, 'latin1'))![1])
  async function subscribers(): Promise<number> {
    const metrics = await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${owner}` } })
    return Number(/^kairos_topic_subscriber_entries (\d+)/m.exec(await metrics.text())![1])
  }
  async function subscribeAll(name: string): Promise<void> {
    const { token } = await stage.json<{ token: string }>('one', ['token', 'create', name, '--allow', 'topic.sub:news'])
    await crowd.subscribe(CONNECTIONS, { url, token, subject: 'news' })
  }

  before(async function () {
    if (process.platform !== 'linux') return this.skip()
    stage = await Stage.open()
    // The profile only keeps the node on loopback and on free ports.
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    pid = (await stage.runApart('one')).child.pid!
    ;({ url, token: owner } = await endpointOf(stage.path('one')))
  })
  afterEach(() => crowd.close())
  after(() => stage?.close())

  it('gives each of them every message, and forgets them when they hang up', async () => {
    const before = await privateBytes()
    await subscribeAll('first')
    expect(await subscribers()).to.equal(CONNECTIONS)
    for (const data of ['one', 'two']) {
      const heard = await crowd.hear(() => stage.did('one', ['topic', 'pub', 'news', data]))
      expect(heard.filter(({ params }) => params?.rows[0].data === data)).to.have.length(CONNECTIONS)
    }
    expect((await privateBytes()) - before).to.be.below(CONNECTIONS * MOST_BYTES_EACH)
    crowd.close()
    await eventually('no subscriber is left', async () => (await subscribers()) === 0)
  })

  it('closes them all when the token is revoked', async () => {
    await subscribeAll('second')
    await stage.did('one', ['token', 'revoke', 'second'])
    await eventually('all connections are closed', () => crowd.openCount === 0)
    await eventually('no subscriber is left', async () => (await subscribers()) === 0)
  })
})

describe('a node that may open only 1024 files', function () {
  this.timeout(300_000)

  it('refuses WebSockets before its descriptors run out', async function () {
    if (process.platform !== 'linux') return this.skip()
    const [stage, crowd] = [await Stage.open(), new WebSocketCrowd()]
    try {
      await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
      execFileSync('prlimit', ['--nofile=1024', `--pid=${(await stage.runApart('one')).child.pid}`])
      const access = { ...(await endpointOf(stage.path('one'))), subject: 'news' }
      await crowd.subscribe(512, access)
      expect(await crowd.subscribe(1, access).catch(String)).to.include('503')
      await stage.did('one', ['kv', 'set', 'still', 'working'])
    } finally {
      crowd.close()
      await stage.close()
    }
  })
})

import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Operators } from '../../helpers/chain/operators.ts'
import { ask } from '../../helpers/content/gateway.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { MainsSensors } from '../../helpers/sensing/mains-sensors.ts'

const SITES = ['north', 'south', 'east']
const NO_TONE = { KAIROS_SIGNAL_SOURCE: 'none' }
const SCRIPTS = {
  'job.ts': 'export default (job) => job.args[0]',
  'shop.ts': "export default { fetch: () => new Response('open') }",
  'count.ts': `export default {
    topic(_, me) { me.state.heard = (me.state.heard ?? 0) + 1 },
    gap({ reason }, me) { me.state.gap = reason },
    read: (_, me) => me.state,
  }`,
}
const POLICY = 'forbid (principal, action == Action::"kv.write", resource) unless { context.locked.contains("mains") };'

describe('a gate on the mains of three operators', function () {
  this.timeout(3 * LONGEST_START_MS)
  let mesh: Operators
  let sensors: MainsSensors
  let [url, token] = ['', '']
  const words = (line: string) =>
    line.split(' ').map((word) => (/\.(ts|cedar)$/.test(word) ? mesh.stage.path(word) : word))
  const did = async (line: string) => (await mesh.stage.did('north', words(line))).trim()
  const json = (line: string) => mesh.stage.json<any>('north', words(line))
  const until = <T>(what: string, look: () => Promise<T>) => eventually(what, look, LONGEST_START_MS)
  const closed = (reason: RegExp) =>
    until(`the gate is closed with ${reason}`, async () =>
      reason.test((await json('job plan job.ts plan --when-locked mains')).closedGate),
    )
  const mayWrite = async () => (await mesh.stage.kairos('north', words(`kv set a b --token ${token}`))).code === 0
  const served = async () => (await ask(new URL(url).port, '/', { host: new URL(url).host })).status

  /** Submits a gated job, and shows that a later one without a gate overtakes it. */
  async function held(name: string, reason: RegExp): Promise<string> {
    await closed(reason)
    const id = await did(`job run job.ts ${name} --when-locked mains -d`)
    expect(await did(`job run job.ts ${name}`)).to.equal(name)
    const job = await json(`job status ${id}`)
    expect(job).to.include({ state: 'waiting', node: null, whenLocked: 'mains' })
    expect(job.reason).to.match(reason)
    return id
  }
  const done = (id: string) => until('the job has run', async () => (await json(`job status ${id}`)).state === 'done')

  before(async () => {
    mesh = await Operators.open()
    sensors = new MainsSensors(mesh.stage)
    await mesh.found(SITES, 1000, [], '--idle-epoch', '60s')
    await mesh.wire(SITES)
    await Promise.all(SITES.map((name) => mesh.runApart(name, NO_TONE)))
    for (const [name, text] of Object.entries({ ...SCRIPTS, 'rules.cedar': POLICY }))
      await writeFile(mesh.stage.path(name), text)
    await did('function deploy shop shop.ts --when-locked mains')
    await did('agent start count count.ts --topic door --when-locked mains')
    await did('policy set rules.cedar')
    ;[url, token] = [await did('function url shop'), await did('token create app --allow kv.write -q')]
  })
  after(async () => {
    await sensors.stop()
    await mesh.close()
  })

  it('holds everything back while the signal is unknown, and lets it run once an epoch signs the lock', async () => {
    const id = await held('unknown', /hears no signal mains/)
    await did('topic pub door knock')
    expect([await served(), await mayWrite(), await json('agent ask count read')]).to.eql([503, false, { reply: {} }])
    for (const [at, name] of SITES.entries()) await sensors.add(name, 120 * at)
    await done(id)
    await until('the function and the token work', async () => (await served()) === 200 && mayWrite())
    await until('the agent hears again', async () => {
      await did('topic pub door knock')
      const { reply } = await json('agent ask count read')
      return reply.heard > 0 && reply.gap === 'gate'
    })
    const journal = await did('journal ls --kind event --limit 1000 --json')
    for (const what of ['jobs', 'the function shop', 'the agent count', 'the policy'])
      for (const state of ['closed', 'open'])
        expect(journal).to.match(new RegExp(`"gate"(?=.*"what":"${what}")(?=.*"state":"${state}").*"epoch":\\d+`))
  })

  it('starts no job during a halt of the chain, and starts it afterwards', async () => {
    await mesh.kill('south')
    const id = await held('halt', /the chain has halted/)
    expect(await served()).to.equal(503)
    await mesh.runApart('south', NO_TONE)
    await done(id)
  })

  it('starts no job during a partition, and starts it afterwards', async () => {
    mesh.disturb('north', 'both')
    const id = await held('partition', /this node is cut off/)
    mesh.disturb('north', undefined)
    await done(id)
  })

  it('starts no job during an island, and starts it afterwards', async () => {
    await until('all three are locked', async () => (await json('epoch show')).decision?.agreeing === 1)
    sensors.hertz.set('east', 50.3)
    const id = await held('island', /signs an island of mains/)
    sensors.hertz.set('east', 50.03)
    await done(id)
  })

  it('keeps the question of a council, its answers and its result under a CID', async () => {
    await did('collective start jury count.ts --count 2')
    const { cid } = await json('collective ask jury read --vote majority --pin')
    const kept = JSON.parse(await did(`cat ${cid}`))
    expect(kept).to.include({ collective: 'jury', method: 'read' })
    expect(kept.verdict).to.deep.include({ isDecided: true, answer: {}, votes: 2 })
    expect(await did('pin ls')).to.include(cid)
  })
})

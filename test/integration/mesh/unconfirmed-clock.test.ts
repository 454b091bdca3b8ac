import { expect } from 'chai'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { connect } from 'node:tls'
import { decodeStamp } from '../../../node/mesh/time-api/stamp.ts'
import { Calendar, DAY_MS } from '../../helpers/time/calendar.ts'
import { eventually, Stage, type RunningProcess } from '../../helpers/processes.ts'

describe('a lone node whose clock is unconfirmed', () => {
  let stage: Stage
  let calendar: Calendar
  let node: RunningProcess
  const did = async (...args: string[]) => (await stage.did('one', args)).trim()
  const refusal = async (...args: string[]) => (await stage.kairos('one', args)).stderr
  const start = async () => (node = await stage.runApart('one', [], { env: calendar.envOf('one') }))
  const tokenFor = (time: string) => did('token', 'create', 'guest', '--allow', 'kv.write', '--for', time, '-q')
  const writes = async (token: string) =>
    (await stage.kairos('one', ['kv', 'set', 'a', 'b', '--token', token])).code === 0
  const url = async () => new URL(await readFile(stage.path('one', 'api'), 'utf8'))
  const setClock = (days: number) => (calendar.setError('one', days), calendar.shownBy('one'))

  /** Stores a pin and a key for 30 days. @returns a function that tells how many days each has left */
  async function keepForAMonth(name: string): Promise<() => Promise<number[]>> {
    const cid = (await stage.did('one', ['add', '-Q', '-', '--pin', '--for', '30d'], { input: name })).trim()
    await did('kv', 'set', name, 'value', '--for', '30d')
    return async () =>
      [await did('pin', 'ls', cid, '--json'), await did('kv', 'get', name, '--json')].map((text) =>
        Math.round((Date.parse(/"expires": ?"([^"]+)"/.exec(text)![1]) - calendar.now) / DAY_MS),
      )
  }

  const untilWholeMonth = (left: () => Promise<number[]>) =>
    eventually('both periods begin again', async () => (await left()).join() === '30,30')

  /** @returns a function that tells whether the browser is still signed in */
  async function signIn(): Promise<() => Promise<boolean>> {
    const { origin } = await url()
    const ask = (method: string, headers: object) =>
      fetch(`${origin}/api/v1/page/${method === 'POST' ? 'session' : 'rights'}`, {
        method,
        headers: { origin, ...headers },
      })
    const token = (await readFile(stage.path('one', 'api.token'), 'utf8')).trim()
    const { headers } = await ask('POST', { authorization: `Bearer ${token}`, 'content-type': 'application/json' })
    return async () => (await ask('GET', { cookie: headers.get('set-cookie')!.split(';')[0] })).ok
  }

  async function expectUnconfirmedClock(): Promise<void> {
    const { stdout, stderr } = await stage.kairos('one', ['status', '-l'])
    expect(stdout + stderr).to.include('the clock is unconfirmed')
    expect(await refusal('time', 'stamp', stage.path('calendar'), '-o', '-')).to.include('E_CLOCK_UNTRUSTED')
    expect(await refusal('token', 'create', 'late', '--allow', 'kv.read')).to.include('E_CLOCK_UNTRUSTED')
    const socket = connect({ host: '127.0.0.1', port: Number((await url()).port), rejectUnauthorized: false })
    await once(socket, 'secureConnect')
    const chain = [socket.getPeerX509Certificate()!, new X509Certificate(await readFile(stage.path('pki', 'ca.crt')))]
    socket.destroy()
    const { system, trusted, cell, chain: epoch } = await stage.json('one', ['time'])
    for (const { validFromDate, validToDate } of chain)
      for (const time of [system, trusted]) expect(new Date(time)).to.be.within(validFromDate, validToDate)
    for (const time of [cell, epoch]) expect(new Date(time)).to.be.at.most(new Date(Date.parse(trusted) + 60_000))
  }

  before(async () => {
    stage = await Stage.open()
    calendar = new Calendar(stage)
    await did('init', '--name', 'one', '--profile', 'test', '-q')
    await start()
    await did('token', 'create', 'kube', '--allow', 'kv.read', '--certificate', stage.path('pki'))
  })
  after(() => stage.close())

  it('destroys nothing in a wrong jump forward, and grants nothing that outlasts it', async () => {
    const [token, earlier, isOldSession] = [await tokenFor('1d'), await keepForAMonth('before'), await signIn()]
    const ticket = await did('invite', '--role', 'light', '-q')
    const join = () => stage.kairos('two', ['join', ticket, '--name', 'two', '--profile', 'test'])
    await setClock(3650)
    const [left, isNewSession] = [await keepForAMonth('jump'), await signIn()]
    await expectUnconfirmedClock()
    expect(await refusal('kv', 'set', 'a', 'b', '--token', token)).to.match(/expired[^]*unconfirmed/)
    expect((await join()).stderr).to.include('E_TICKET_EXPIRED')
    expect([await isOldSession(), await isNewSession()]).to.deep.equal([false, true])
    await did('task', 'run', 'forget-expired-tokens')

    await setClock(0)
    await untilWholeMonth(left)
    expect(await earlier()).to.deep.equal([30, 30])
    expect([await writes(token), await isOldSession(), await isNewSession()]).to.deep.equal([true, true, false])
    expect((await join()).code).to.equal(0)
  })

  it('refuses ended tokens after a long pause, and stamps the true time once that is confirmed', async () => {
    const [short, long] = [await tokenFor('1d'), await tokenFor('90d')]
    await node.stop()
    calendar.pass(40)
    await start()
    const left = await keepForAMonth('pause')
    await expectUnconfirmedClock()
    expect([await writes(short), await writes(long)]).to.deep.equal([false, true])

    calendar.pass(35)
    await calendar.shownBy('one')
    await did('time', 'trust')
    await did('time', 'stamp', stage.path('calendar'))
    const { signatures } = decodeStamp(await readFile(stage.path('calendar.stamp')))
    expect(signatures[0].latest).to.be.closeTo(calendar.now, DAY_MS)
    await untilWholeMonth(left)
  })

  it('revives no token after a crash and an old date, and keeps its periods however long it was off', async () => {
    const token = await tokenFor('1d')
    calendar.pass(2)
    await calendar.shownBy('one')
    expect(await writes(token)).to.equal(false)
    await node.stop('SIGKILL')
    calendar.pass(100)
    calendar.setError('one', -1000)
    await start()
    const left = await keepForAMonth('old date')
    await expectUnconfirmedClock()
    expect(await writes(token)).to.equal(false)
    expect(await refusal('time', 'trust')).to.include('E_CLOCK_AHEAD')

    await node.stop('SIGKILL')
    calendar.setError('one', 0)
    await start()
    await did('time', 'trust')
    await untilWholeMonth(left)
  })
})

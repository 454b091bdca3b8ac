import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import mqtt from 'mqtt'
import { MOSQUITTO, startMosquitto } from '../../helpers/servers/mosquitto.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'

describe('named signals on two nodes', function () {
  this.timeout(LONGEST_START_MS)
  let stage: Stage
  let two
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one')
    const ticket = await stage.did('one', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did('two', ['join', ticket.trim(), '--name', 'two', '--profile', 'test'])
    two = await stage.run('two')
  })
  after(() => stage.close())

  const add = (node, line) => stage.json(node, ['signal', 'add', ...line.split(' ')])
  const shown = async (node, name) => JSON.parse((await stage.kairos(node, ['signal', name, '--json'])).stdout || '{}')
  const fileOf = async (node, name) => (await readFile(stage.path(node, name), 'utf8')).trim()
  async function post(url, body, headers = {}) {
    const response = await fetch(url, { method: 'POST', body, headers })
    return { status: response.status, text: await response.text() }
  }
  const push = ({ url, token }, body, headers = {}) => post(url, body, { authorization: `Token ${token}`, ...headers })

  it('shows at each site who lags, and then who has stalled', async () => {
    const line = 'wave --push --rhythm 2Hz --times utc'
    const sites = [await add('one', line), await add('two', line)]
    let next = Math.floor(Date.now() / 1000 - 25) * 50
    const feed = async (count) => {
      const ticks = Array.from({ length: Math.floor(Date.now() / 20) - next }, () => next++)
      for (const [at, site] of sites.slice(0, count).entries()) {
        const lines = ticks.map(
          (k) => `w v=${Math.cos(((k % 25) * 2 * Math.PI) / 25 - (at * Math.PI) / 6)} ${k * 20}000000`,
        )
        expect((await push(site, lines.join('\n'))).status).to.equal(204)
      }
    }
    const says = (node, count, pattern) =>
      eventually(`${node} says ${pattern}`, async () => {
        await feed(count)
        return pattern.test(await stage.did(node, ['signal', 'wave']))
      })
    await says('one', 2, /^together: 1\.000 \(2 of 2 sites\), at 120 a minute[^]*\ntwo +30\.0° ± 0\.[1-9]°, 41\.7 ms/)
    await says('two', 2, /\none +-30\.0°/)
    await says('one', 1, /\none .*running\ntwo .*stalled/)
    expect((await stage.kairos('two', ['doctor'])).stdout).to.match(/^WARN +signal wave: stalled/m)
    const headers = { authorization: `Bearer ${await fileOf('one', 'api.token')}` }
    const metrics = await (await fetch(`${await fileOf('one', 'api')}/metrics`, { headers })).text()
    expect(metrics).to.contain('kairos_signal_stalled_ratio{signal="wave",site="two"} 1')
    await stage.did('two', ['signal', 'rm', 'wave'])
    await eventually('two is no site', async () => (await shown('one', 'wave')).sites.length === 1)
    expect((await push(sites[1], 'w v=1')).status).to.equal(401)
  })

  it('feeds the chain with --chain, without a restart, until the signal is removed', async () => {
    const site = await add('one', 'mains --push --rhythm 50Hz --rate 200 --times utc --chain --window 2s')
    expect(site.warmUpS).to.equal(2)
    let next = Math.floor(Date.now() / 1000 - 3) * 200
    await eventually('an epoch has collapsed', async () => {
      const ticks = Array.from({ length: Math.floor(Date.now() / 5) - next }, () => next++)
      await push(site, ticks.map((k) => `w v=${[9, 0, -9, 0][k % 4]} ${k * 5}000000`).join('\n'))
      return /^T_global: .* of the sensors, locked/m.test((await stage.kairos('one', ['epoch', 'show'])).stdout)
    })
    const second = await stage.kairos('one', 'signal add other --push --rhythm 1Hz --chain'.split(' '))
    expect(second.stderr).to.contain('the signal mains already feeds the chain')
    await stage.did('one', ['signal', 'rm', 'mains'])
    expect(await stage.json('one', ['coherence'])).to.include({ sync: null })
  })

  it('takes line protocol as InfluxDB 1 and 2 do, and a bad line costs only that line', async () => {
    const heat = await add('one', 'heat --push --level')
    const api = await fileOf('one', 'api')
    const basic = `Basic ${Buffer.from(`anybody:${heat.token}`).toString('base64')}`
    const owner = { ...heat, token: await fileOf('one', 'api.token') }
    const answers = [
      await post(`${api}/write?db=telegraf&precision=s&rp=`, `t c=1 ${Math.floor(Date.now() / 1000) - 9}`, {
        authorization: basic,
      }),
      await post(`${api}/write?u=x&p=${heat.token}`, 't c=2'),
      await push(heat, gzipSync('t c=3'), { 'content-encoding': 'gzip' }),
      await push(owner, 't c=4'),
      await push(heat, 't c=5\nt c=five\nt c=6'),
    ]
    expect(answers.map(({ status }) => status)).to.deep.equal([204, 204, 204, 204, 400])
    expect(JSON.parse(answers[4].text).message).to.contain('line 2: "five" is not a number')
    expect((await shown('one', 'heat')).input).to.include({ readings: 6, bad: 1 })
  })

  it('refuses a push without the field only until the field has arrived', async () => {
    const meter = await add('one', 'meter --push --level --field power')
    const statuses = []
    for (const line of ['m energy=1', 'm power=2', 'm energy=3']) statuses.push((await push(meter, line)).status)
    expect(statuses).to.deep.equal([400, 204, 204])
    await stage.kairos('one', ['signal', 'rm', 'meter'])
  })

  it('reads one series of a batch of 5000 long lines, says so if none matches, and answers a ping', async () => {
    const room = await add('one', 'room --push --level --measurement climate')
    expect((await push(room, 'Climate value=1')).status).to.equal(204)
    expect((await shown('one', 'room')).input.problem).to.contain('none matches --measurement climate')
    const lines = Array(5000).fill(`climate,room=kitchen note="${'x'.repeat(300)}\n",value=21`)
    expect((await push(room, lines.join('\n'))).status).to.equal(204)
    const other = await push(room, 'climate,room=freezer value=-18')
    expect([other.status, other.text.includes('--tag')]).to.deep.equal([400, true])
    expect((await shown('one', 'room')).input).to.include({
      readings: 5000,
      bad: 1,
      reads: 'climate,room=kitchen value',
    })
    const ping = await fetch(`${await fileOf('one', 'api')}/ping`)
    expect([ping.status, ping.headers.has('x-influxdb-version')]).to.deep.equal([204, true])
    await stage.did('one', ['signal', 'rm', 'room'])
  })

  it('lets a secret push to its own signal and do nothing else, and limits the body', async () => {
    const [mine, other] = [await add('one', 'mine --push --level'), await add('one', 'other --push --level')]
    const large = '#'.repeat(2 ** 24 + 1)
    const answers = [
      await post(mine.url, 't c=1'),
      await push({ ...other, token: mine.token }, 't c=1'),
      await fetch(`${await fileOf('one', 'api')}/api/v1/signals`, {
        headers: { authorization: `Bearer ${mine.token}` },
      }),
      await push(mine, gzipSync(large), { 'content-encoding': 'gzip' }),
      await push(mine, 'plain', { 'content-encoding': 'gzip' }),
      await push(mine, large),
    ]
    expect(answers.map(({ status }) => status)).to.deep.equal([401, 403, 401, 413, 400, 413])
  })

  it('lets a capability token push without reading, and read only what it names', async () => {
    const tokenFor = async (right) =>
      (await stage.json('one', ['token', 'create', 'sensor', '--allow', right, '--for', '1h'])).token
    const [pusher, reader] = [await tokenFor('signal.push:mine'), await tokenFor('signal.read:mine')]
    const api = await fileOf('one', 'api')
    const write = async (token, name) =>
      (await push({ url: `${api}/api/v2/write?bucket=${name}`, token }, 't c=1')).status
    const list = (token) => fetch(`${api}/api/v1/signals`, { headers: { authorization: `Bearer ${token}` } })
    const statuses = [await write(pusher, 'mine'), await write(pusher, 'other'), await write(reader, 'mine')]
    expect([...statuses, (await list(pusher)).status]).to.deep.equal([204, 403, 403, 403])
    expect((await (await list(reader)).json()).signals.map(({ name }) => name)).to.deep.equal(['mine'])
  })

  it('has at most 32 signals, and keeps them, their secrets and their series across a restart', async () => {
    const { token } = await add('two', 's0 --push --level')
    for (let at = 1; at < 32; at++) await add('two', `s${at} --push --level`)
    const refusal = async (name) => (await stage.kairos('two', ['signal', 'add', name, '--push', '--level'])).stderr
    expect(await refusal('s0')).to.contain('already has')
    expect(await refusal('more')).to.contain('at most 32')
    const write = async (body) =>
      (await push({ url: `${await fileOf('two', 'api')}/api/v2/write`, token }, body)).status
    await write('t c=1')
    await two.stop()
    await stage.run('two')
    expect([await write('other c=1'), await write('t c=1')]).to.deep.equal([400, 204])
  })

  it('reads from Mosquitto, ignores a retained message, and goes on after the broker was away', async function () {
    if (MOSQUITTO === undefined) {
      console.log('      Mosquitto is missing: apt install mosquitto')
      this.skip()
    }
    const port = await freePort()
    let stop = await startMosquitto(stage.path('mosquitto.conf'), port)
    const publish = async (payload, retain = false) => {
      const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, { reconnectPeriod: 0 })
      await client.publishAsync('hall/volts', payload, { qos: 1, retain })
      await client.endAsync()
    }
    const input = async () => (await shown('one', 'volts')).input
    try {
      await publish('1', true)
      await add('one', `volts --mqtt mqtt://me:secret@127.0.0.1:${port}/hall/# --rhythm 50Hz --rate 1000`)
      await eventually('it has subscribed', async () => (await input()).problem === null)
      for (const payload of [`[${'1,'.repeat(50_000)}1]`, 'offline', '[1,2,3]']) await publish(payload)
      await eventually('readings arrive', async () => (await input()).readings > 0)
      expect(await input()).to.include({
        readings: 3,
        bad: 2,
        retained: 1,
        times: 'count',
        source: `mqtt://127.0.0.1:${port}/hall/#`,
      })
      await stop()
      await eventually('it says that the broker is away', async () => (await input()).problem.includes('cannot reach'))
      stop = await startMosquitto(stage.path('mosquitto.conf'), port)
      await eventually('it has subscribed again', async () => !(await input()).problem?.includes('cannot reach'))
      await publish('[4,5]')
      await eventually('readings arrive again', async () => (await input()).readings === 5)
      await stage.did('one', ['signal', 'set', 'volts', '--mqtt', `mqtt://me:other@127.0.0.1:${port}/hall/#`])
      expect((await input()).reads, 'after a new password').to.equal('hall/volts')
    } finally {
      await stage.kairos('one', ['signal', 'rm', 'volts'])
      await stop()
    }
  })

  it('speaks MQTT 3.1.1 to an old broker, and does not buffer a huge message from it', async () => {
    const broker = createServer((socket) => {
      socket.on('error', () => undefined)
      socket.on('data', (packet) => {
        if (packet[0] === 0x10) socket.write(Buffer.of(0x20, 2, 0, packet[8] === 4 ? 0 : 1))
        if (packet[0] !== 0x82) return
        socket.write(Buffer.of(0x90, 3, packet[2], packet[3], 0, 0x30, 4, 0, 1, 0x74, 0x37))
        socket.write(Buffer.concat([Buffer.of(0x30, 0x80, 0x80, 0x80, 1), Buffer.alloc(2 ** 21)]))
      })
    }).listen(0, '127.0.0.1')
    await once(broker, 'listening')
    try {
      await add('one', `old --mqtt mqtt://127.0.0.1:${broker.address().port}/t --level`)
      await eventually('a reading arrives, and the huge message is refused', async () => {
        const { readings, bad } = (await shown('one', 'old')).input
        return readings > 0 && bad > 0
      })
    } finally {
      await stage.kairos('one', ['signal', 'rm', 'old'])
      broker.close()
    }
  })
})

import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import mqtt from 'mqtt'
import { freePort } from '../../helpers/ports.ts'
import { eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { MOSQUITTO, startMosquitto } from '../../helpers/servers/mosquitto.ts'

describe('oscillators and acting, on a full and a light node', function () {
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
  const shown = (node, name) => stage.json(node, ['signal', 'show', name])
  const watched = async (node, line) => {
    const text = await stage.did(node, ['signal', 'watch', ...line.split(' '), '--json'])
    return text
      .trim()
      .split('\n')
      .map((one) => JSON.parse(one))
  }
  const journal = (node) => stage.did(node, ['journal', 'ls', '--from', '10m', '--kind', 'event', '--json'])
  const push = ({ url, token }, lines) =>
    fetch(url, { method: 'POST', body: lines.join('\n'), headers: { authorization: `Token ${token}` } })

  it('fall into step, beat together, and record the lock', async () => {
    await add('one', 'pulse --oscillator --rhythm 1s --start-phase 40')
    await add('two', 'pulse --oscillator --rhythm 1s --start-phase 170')
    const [state, change] = await watched('two', 'pulse -n 2')
    expect([state.type, state.locked, change.type, change.locked]).to.deep.equal(['state', false, 'lock', true])
    const [first, second] = await Promise.all(['one', 'two'].map((node) => watched(node, 'pulse --beats -n 4')))
    const phaseOf = (rows) => rows.findLast(({ type }) => type === 'beat').time % 1000
    expect(phaseOf(first)).to.be.closeTo(phaseOf(second), 1).and.within(520, 895)
    await eventually('the journal has the lock', async () => /"lock".*"locked":true/.test(await journal('one')))
    expect(await journal('one')).not.to.contain('"beat"')
    expect(await stage.did('one', ['signal', 'pulse'])).to.match(
      /\ntwo +0\.0°.*oscillator, locked\n[^]*oscillators: locked/,
    )
    expect(await stage.did('one', ['signal', 'ls'])).to.match(/pulse +60 a minute +2 .*oscillator/)
    const ran = await stage.did('two', [
      'signal',
      'watch',
      'pulse',
      '--beats',
      '-qn',
      '2',
      '--exec',
      'echo $SIGNAL_EVENT $SIGNAL_STATE',
    ])
    expect(ran).to.equal('state locked\nbeat locked\n')
  })

  it('send their beats to the event stream', async () => {
    const [api, token] = await Promise.all(
      ['api', 'api.token'].map((name) => readFile(stage.path('two', name), 'utf8')),
    )
    const { body } = await fetch(`${api.trim()}/api/v1/events`, {
      headers: { authorization: `Bearer ${token.trim()}` },
    })
    let text = ''
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) if (/"beat".*\n/.test((text += chunk))) break
    expect(text).to.match(/"type":"beat","data":\{"signal":"pulse"/)
  })

  it('rejoin at the phase of the group after a restart, and lose the lock when the last partner is removed', async () => {
    const phase = async (node) => (await shown(node, 'pulse')).oscillators.nextBeat?.time % 1000
    const before = await phase('one')
    await two.stop()
    two = await stage.run('two')
    await eventually('two has rejoined', async () => Math.abs((await phase('two')) - (await phase('one'))) < 1)
    expect(await phase('one')).to.be.closeTo(before, 1)
    await stage.did('two', ['signal', 'rm', 'pulse'])
    await eventually('one is alone', async () => (await shown('one', 'pulse')).sites.length === 1)
    await eventually('the journal has the loss', async () => /"lock".*"locked":false/.test(await journal('one')))
  })

  it('leave a signal reachable that is named watch, and name a signal that does not exist', async () => {
    expect((await stage.kairos('one', ['signal', 'watch'])).stderr).to.contain('name')
    expect((await stage.kairos('one', ['signal', 'watch', 'nothing'])).code).to.equal(3)
    await add('one', 'watch --push --level')
    expect(await stage.did('one', ['signal', 'watch'])).to.match(/^together: /)
    expect((await stage.kairos('one', ['signal', 'watch', '--from', '1h'])).stderr).not.to.match(
      /unknown option|missing/,
    )
    expect((await watched('one', 'watch -n 1'))[0]).to.include({ signal: 'watch', locked: false })
  })

  it('record five short dropouts of the signal that feeds the chain, and follow that sensor', async () => {
    const site = await add('one', 'mains --push --rhythm 50Hz --rate 200 --times utc --chain --window 2s')
    await add('two', 'mains --oscillator --rhythm 50Hz')
    let next = Math.floor(Date.now() / 1000 - 40) * 200
    const cuts = [1, 2, 3, 4, 5].map((k) => next + 1000 * k)
    const volts = (k) => (cuts.some((cut) => k >= cut && k < cut + 40) ? 0 : [0, 9, 0, -9][k % 4])
    await eventually('the oscillator follows', async () => {
      const ticks = Array.from({ length: Math.floor(Date.now() / 5) - next }, () => next++)
      await push(
        site,
        ticks.map((k) => `w v=${volts(k)} ${k * 5}000000`),
      )
      return (await shown('two', 'mains')).oscillators.followsSensors
    })
    expect((await shown('two', 'mains')).oscillators.nextBeat.time % 20).to.be.closeTo(5, 0.1)
    const losses = (await journal('one')).match(/"collapse".*"collapsed":false.*"sampleTime":\d/g)
    expect(losses).to.have.length(5)
  })

  it('publish the state, the lag and the beats to Mosquitto, also after it was away', async function () {
    if (MOSQUITTO === undefined) return this.skip()
    const port = await freePort()
    await add('two', `lamp --oscillator --rhythm 2Hz --publish mqtt://user:secret@127.0.0.1:${port}/hall/lamp`)
    await add('one', 'lamp --oscillator --rhythm 2Hz')
    await eventually('doctor warns', async () =>
      /signal lamp: cannot reach the broker/.test((await stage.kairos('two', ['doctor', '--all'])).stdout),
    )
    expect(
      JSON.stringify(await shown('two', 'lamp')) + (await stage.did('two', ['journal', 'ls', '--json'])),
    ).not.to.contain('secret')
    const stop = await startMosquitto(stage.path('mosquitto.conf'), port)
    const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, { reconnectPeriod: 0 })
    try {
      const last = {}
      client.on('message', (topic, payload) => (last[topic.replace('hall/lamp/', '')] = String(payload)))
      await client.subscribeAsync('hall/lamp/#')
      await eventually('the lamp is locked', async () => last.state === 'locked' && last.lag === '0' && last.beat)
      expect(JSON.parse(last.beat)).to.include({ type: 'beat', signal: 'lamp', frequencyHz: 2 })
      await stage.did('two', ['signal', 'rm', 'lamp'])
      await eventually('the lamp is offline', async () => last.state === 'offline')
    } finally {
      await client.endAsync(true)
      await stop()
    }
  })

  it('publish to a broker that keeps no retained messages', async function () {
    if (MOSQUITTO === undefined) return this.skip()
    const port = await freePort()
    const stop = await startMosquitto(stage.path('forgetful.conf'), port, undefined, false)
    const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, { reconnectPeriod: 0 })
    try {
      const heard = new Set()
      client.on('message', (topic) => heard.add(topic))
      await client.subscribeAsync('bell/#')
      await add('two', `bell --oscillator --rhythm 2Hz --publish mqtt://127.0.0.1:${port}/bell`)
      await eventually('the state and a beat have come', async () => heard.has('bell/state') && heard.has('bell/beat'))
      await stage.did('two', ['signal', 'rm', 'bell'])
    } finally {
      await client.endAsync(true)
      await stop()
    }
  })
})

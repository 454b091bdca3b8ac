import { createHmac } from 'node:crypto'
import { expect } from 'chai'
import { initialState } from '../../../../../consensus/cell-state/index.ts'
import { Directory } from '../../../../../node/extras/ops/channels/directory.ts'
import { Queue } from '../../../../../node/extras/ops/channels/queue.ts'
import { send } from '../../../../../node/extras/ops/channels/send.ts'
import { MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'
import { eventually } from '../../../../helpers/processes.ts'
import { Receiver } from '../../../../helpers/servers/receiver.ts'

const TEXT = '<!channel> & @room "quoted"\n\x1b[31m*bold*'
const SAFE = TEXT.replace('\x1b', '�')
const message = { id: 'm1', channel: 'ops', node: 'one', createdMs: 0, title: 'Tür', text: TEXT }
const never = new AbortController().signal

describe('channels', () => {
  let receiver: Receiver
  beforeEach(async () => (receiver = await Receiver.open()))
  afterEach(() => receiver.close())

  const deliver = (kind, path = '/x', more = {}, timeoutMs?) =>
    send({ kind, url: receiver.url + path, ...more }, message, 5000, never, timeoutMs)
  async function received(...args) {
    expect(await deliver(...args)).to.equal(undefined)
    return receiver.requests.at(-1)
  }

  it('sign a webhook as Standard Webhooks does', async () => {
    const key = Buffer.alloc(32, 7)
    const { headers, body } = await received('webhook', '/x', { secret: `whsec_${key.toString('base64')}` })
    expect(headers).to.include({ 'webhook-id': 'm1', 'webhook-timestamp': '5' })
    expect(headers['webhook-signature']).to.equal(
      `v1,${createHmac('sha256', key).update(`m1.5.${body}`).digest('base64')}`,
    )
    expect(JSON.parse(body)).to.nested.include({ version: '4', 'alerts[0].annotations.description': SAFE })
  })

  it('keep the marks of right-to-left text, and drop the overrides of direction', async () => {
    const hebrew = '\u2067עד 4\u200f/3\u200f/2026\u2069\u200e'
    const sent = { ...message, title: hebrew, text: `${hebrew}\u202e` }
    await send({ kind: 'ntfy', url: receiver.url }, sent, 5000, never)
    const { body, headers } = receiver.requests.at(-1)
    expect([body, headers.title]).to.eql([hebrew, `=?UTF-8?B?${Buffer.from(hebrew).toString('base64')}?=`])
  })

  it('keep text as text for Slack, ntfy, Matrix and Signal', async () => {
    const slack = JSON.parse((await received('slack')).body)
    expect(slack).to.include({ text: 'Tür\n&lt;!channel&gt; &amp; @room "quoted"\n�[31m*bold*', mrkdwn: false })
    expect(await received('ntfy')).to.nested.include({ body: SAFE, 'headers.title': '=?UTF-8?B?VMO8cg==?=' })
    const matrix = await received('matrix', '/', { room: '!a:b', accessToken: 'k' })
    expect(matrix).to.nested.include({
      method: 'PUT',
      url: '/_matrix/client/v3/rooms/!a%3Ab/send/m.room.message/m1',
      'headers.authorization': 'Bearer k',
    })
    expect(JSON.parse(matrix.body)).to.eql({ msgtype: 'm.text', body: `Tür\n${SAFE}`, 'm.mentions': {} })
    const signal = await received('signal', '', { number: '+1', recipients: ['+2'] })
    expect(signal.url).to.equal('/v2/send')
    expect(JSON.parse(signal.body)).to.eql({
      message: `Tür\n${SAFE}`,
      number: '+1',
      recipients: ['+2'],
      text_mode: 'normal',
    })
  })

  it('send WhatsApp a text for one of its recipients, and retry only what its error codes allow', async () => {
    const to = { kind: 'whatsapp', url: `${receiver.url}/v23.0/1065`, accessToken: 'k', recipients: ['+15551234567'] }
    const sent = (more = {}) => send(to, { ...message, to: '15551234567', ...more }, 0, never)
    expect(await sent()).to.equal(undefined)
    const [request] = receiver.requests
    expect(request).to.nested.include({ url: '/v23.0/1065/messages', 'headers.authorization': 'Bearer k' })
    expect(JSON.parse(request.body)).to.eql({
      messaging_product: 'whatsapp',
      recipient_type: 'individual',
      to: '+15551234567',
      type: 'text',
      text: { preview_url: false, body: `Tür\n${SAFE}` },
    })
    await sent({ title: 't'.repeat(200), text: 'x'.repeat(4000) })
    expect(JSON.parse(receiver.requests[1].body).text.body).to.have.length(4096)
    expect(await sent({ to: '15550000000' })).to.include({ isFinal: true })
    expect(receiver.requests).to.have.length(2)
    for (const [code, isFinal] of [
      [130_429, false],
      [131_030, true],
    ]) {
      receiver.answer = (response) => response.writeHead(400).end(JSON.stringify({ error: { code, message: 'text' } }))
      expect(await sent()).to.include({ problem: `the receiver answered 400 with the error code ${code}`, isFinal })
    }
  })

  it('follow no redirect, honour Retry-After, and survive silence and nonsense', async () => {
    receiver.answer = (response) => response.writeHead(307, { location: `${receiver.url}/other` }).end()
    expect((await deliver('slack')).problem).to.match(/307/)
    expect(receiver.at('/other')).to.eql([])
    receiver.answer = (response) => response.writeHead(429, { 'retry-after': '120' }).end()
    expect(await deliver('slack')).to.include({ retryAfterMs: 120_000, isFinal: false })
    receiver.answer = (response) => response.socket.end('nonsense\r\n\r\n')
    expect((await deliver('slack')).problem).to.equal('the answer is not HTTP')
    receiver.answer = () => undefined
    expect((await deliver('slack', '/x', {}, 20)).problem).to.match(/did not answer/)
  })

  it('try again after a 400 of Signal’s bridge, and after any refusal that names a pause', async () => {
    receiver.answer = (response) => response.writeHead(400).end()
    expect(await deliver('signal')).to.include({ isFinal: false })
    expect(await deliver('slack')).to.include({ isFinal: true })
    receiver.answer = (response) => response.writeHead(413, { 'retry-after': '3' }).end()
    expect(await deliver('ntfy')).to.include({ isFinal: false, retryAfterMs: 3000 })
  })

  it('count as removed only when the cell confirms it, so that a restart drops no message', async () => {
    const cellState = { tree: initialState().tree, read: () => Promise.reject(new Error('no quorum')) }
    const directory = new Directory({ cellState, store: () => new MemorySublevel() })
    expect(await directory.findUnlessRemoved('ops').catch(String)).to.include('no quorum')
    cellState.read = async () => undefined
    expect(await directory.findUnlessRemoved('ops')).to.equal(undefined)
  })

  it('bound the queue without letting a dead receiver block others, and give up after a day', async () => {
    const [delivered, dropped] = [[], []]
    let nowMs = 0
    const queue = new Queue({
      store: new MemorySublevel(),
      now: () => nowMs,
      deliver: async ({ channel, id }) => (channel === 'ops' ? { problem: 'down' } : void delivered.push(id)),
      onDropped: ({ id }) => dropped.push(id),
      onError: (error) => dropped.push(error),
    })
    for (let at = 0; at < 1000; at++) await queue.add({ ...message, id: at })
    expect(await queue.add(message).catch(({ code }) => code)).to.equal('E_CHANNEL_LIMIT')
    await queue.add({ ...message, channel: 'other' })
    await eventually('the other channel gets its message', async () => delivered.length === 1)
    expect(dropped).to.eql([0])
    nowMs = 86_400_001
    queue.retry('ops')
    await eventually('all are given up', async () => dropped.length === 1000)
    await queue.stop()
  })
})

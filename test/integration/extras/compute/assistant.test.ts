import { exec } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { BIN, cleanEnv, ROOT } from '../../../helpers/kairos.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'
import { Receiver } from '../../../helpers/servers/receiver.ts'

const PERSON = '15551234567'
const MESSAGES = '/v23.0/106540352242922/messages'
const SECRETS = { 'access-token.txt': 'access', 'app-secret.txt': 'app secret', 'verify-token.txt': 'verify' }

/** The model echoes, or calls a tool if it is told `use TOOL ARGUMENTS`. */
function replyTo(said) {
  const [, name, json] = /^use (\S+) (.*)/.exec(said) ?? []
  if (name === undefined) return { content: `re: ${said}` }
  return { content: '', tool_calls: [{ function: { name, arguments: JSON.parse(json) } }] }
}

/** Answers as Ollama does, and as WhatsApp's Cloud API does. */
function mock(response, { url, headers, body }): void {
  const answer = (status, json) => response.writeHead(status).end(`${JSON.stringify(json)}\n`)
  if (url === '/v1/models') return answer(200, { data: [{ id: 'smol' }] })
  const { messages, messaging_product, type, to } = JSON.parse(body)
  if (url === '/api/chat') return answer(200, { message: replyTo(messages.at(-1).content), done: true })
  if (headers.authorization !== 'Bearer access') return answer(401, { error: { code: 190 } })
  if (url !== MESSAGES || messaging_product !== 'whatsapp' || type !== 'text')
    return answer(400, { error: { code: 100 } })
  answer(200, { messaging_product, contacts: [{ input: to, wa_id: to.slice(1) }], messages: [{ id: 'wamid.sent' }] })
}

const eventOf = (value) =>
  JSON.stringify({ object: 'whatsapp_business_account', entry: [{ id: '1', changes: [{ field: 'messages', value }] }] })
const said = (id, body, from = PERSON) => eventOf({ messages: [{ from, id, type: 'text', text: { body } }] })
const signed = (body, key = 'app secret') => `sha256=${createHmac('sha256', key).update(body).digest('hex')}`

describe('the example assistant, set up as docs/extras/functions.md says', () => {
  let stage: Stage
  let outside: Receiver
  let url: URL
  async function visit(path, body?, signature?) {
    const headers = { host: url.host, ...(signature && { 'x-hub-signature-256': signature }) }
    const sent = request({ host: '127.0.0.1', port: url.port, path, headers, method: body ? 'POST' : 'GET' }).end(body)
    const [response] = await once(sent, 'response')
    return [response.statusCode, await text(response)]
  }
  const post = async (body) => expect(await visit('/', body, signed(body))).to.eql([200, 'OK'])
  const replies = () => outside.at(MESSAGES).map(({ body }) => JSON.parse(body))

  before(async () => {
    ;[stage, outside] = [await Stage.open(), await Receiver.open()]
    outside.answer = mock
    await stage.did('a', ['init', '--profile', 'test'])
    await stage.run('a', { KAIROS_MODELS_OLLAMA_URL: outside.url })
    await mkdir(stage.path('project'))
    for (const [name, secret] of Object.entries(SECRETS)) await writeFile(stage.path('project', name), `${secret}\n`)
    const page = await readFile(join(ROOT, 'docs/extras/functions.md'), 'utf8')
    const typed = /## An assistant on WhatsApp[^]*?```sh\n([^]*?)```/.exec(page)[1]
    const script = typed.replace('https://graph.facebook.com', outside.url)
    expect(script).not.to.include('https:')
    const { stdout } = await promisify(exec)(`set -e\nkairos() { "$NODE" "$BIN" "$@"; }\n${script}`, {
      cwd: stage.path('project'),
      env: cleanEnv({ NODE: process.execPath, BIN, KAIROS_PATH: stage.path('a') }),
    })
    url = new URL(stdout.trim().split('\n').at(-1))
  })
  after(async () => {
    await stage?.close()
    outside?.close()
  })

  it('answers the verification request only with the right token', async () => {
    const verify = (token) => visit(`/?hub.mode=subscribe&hub.challenge=1158&hub.verify_token=${token}`)
    expect(await verify('verify')).to.eql([200, '1158'])
    for (const token of ['other', '']) expect(await verify(token)).to.eql([403, 'Forbidden'])
  })

  it('answers each signed text of a known person once, with the profile and the conversation', async () => {
    const forged = said('f', 'forged')
    for (const signature of [undefined, 'sha256=00', signed(forged, 'other'), signed(`${forged} `)])
      expect(await visit('/', forged, signature)).to.eql([403, 'Forbidden'])
    await post(said('s', 'stranger', '15550000000'))
    await post(eventOf({ statuses: [{ id: 'wamid.sent', status: 'read' }] }))
    await post(eventOf({ messages: [{ from: PERSON, id: 'i', type: 'image', image: {} }] }))
    await post(said('1', 'Grüße 🙂'))
    await eventually('the first answer is sent', async () => replies().length > 0)
    await post(said('1', 'Grüße 🙂'))
    await post(said('2', 'more'))
    await eventually('the second answer is sent', async () => replies().length > 1)
    expect(replies().map(({ to, text: { body } }) => `${to} ${body}`)).to.eql([
      `+${PERSON} re: Grüße 🙂`,
      `+${PERSON} re: more`,
    ])
    const [system, ...turns] = JSON.parse(outside.at('/api/chat').at(-1).body).messages
    expect(system.content).to.include('You are Kai').and.include('honesty')
    expect(turns.map(({ content }) => content)).to.eql(['Grüße 🙂', 're: Grüße 🙂', 'more'])
  })

  it('logs a message without a sender, and a failed delivery', async () => {
    await post(eventOf({ messages: [{ id: 'hidden', type: 'text', text: { body: 'hi' } }] }))
    const errors = [{ code: 131_047, title: 'Re-engagement message' }]
    await post(eventOf({ statuses: [{ id: 'late', status: 'failed', recipient_id: PERSON, errors }] }))
    expect(await stage.did('a', ['function', 'logs', 'whatsapp']))
      .to.include('hidden has no sender')
      .and.include(`late did not reach ${PERSON}: Re-engagement message (131047)`)
  })

  it('lets the model use granted skills, remembers the outcomes, and asks before a risk beyond its autonomy', async () => {
    const profile = JSON.parse(await readFile(stage.path('project', 'profile.json'), 'utf8'))
    const skills = { 'kv.get': 0, 'kv.put': 0.5, 'names.set': 0 }
    await writeFile(stage.path('bold.json'), JSON.stringify({ ...profile, skills, autonomy: 0.2 }))
    await stage.did('a', ['agent', 'update', 'assistant', '--profile', stage.path('bold.json')])
    const grants = ['kv.read', 'kv.write:notes/', 'model.use:smol', 'notify:whatsapp']
    await stage.did('a', ['agent', 'update', 'assistant', ...grants.flatMap((one) => ['--allow', one])])
    async function answerTo(words) {
      const count = replies().length
      await post(said(`chat-${count}`, words))
      return (await eventually(`an answer to ${words}`, async () => replies()[count])).text.body
    }
    const put = (key, value) => answerTo(`use kv_put ${JSON.stringify({ key, value })}`)
    expect(await put('notes/a', 'tea'))
      .to.include('"value":"tea"')
      .and.include('"yes 1"')
    expect(await put('notes/a', 'milk')).to.include('"yes 2"')
    expect(await answerTo('yes 1')).to.include('did nothing')
    expect((await stage.kairos('a', ['kv', 'get', 'notes/a'])).code).to.not.equal(0)
    expect(await answerTo('Yes 2.')).to.include('revision')
    expect(await answerTo('yes 2')).to.include('did nothing')
    expect(await answerTo('use kv_get {"key":"notes/a"}')).to.include('milk')
    expect(await put('other', 'x')).to.include('Refused')
    expect(await answerTo('use notify {}')).to.include('no such tool')
    const { tools, messages } = JSON.parse(outside.at('/api/chat').at(-1).body)
    expect(tools.map((tool) => tool.function.name)).to.eql(['kv_get', 'kv_put'])
    expect(messages.find(({ role }) => role === 'tool').content).to.include('did not approve')
  })

  it('refuses a profile of another form or size, and a message for a stranger', async () => {
    const files = {
      '[]': 'is not a profile',
      '{"preferences":1}': 'preferences',
      [`{"a":"${'x'.repeat(5000)}"}`]: 'limit',
    }
    for (const [content, says] of Object.entries(files)) {
      await writeFile(stage.path('bad.json'), content)
      const refusal = await stage.kairos('a', ['agent', 'update', 'assistant', '--profile', stage.path('bad.json')])
      expect(refusal.stderr).to.include(says)
    }
    const { stderr } = await stage.kairos('a', ['channel', 'send', 'whatsapp', 'hello', '--to', '15550000000'])
    expect(stderr).to.include('is not a recipient of whatsapp')
  })

  it('sends a message without --to to every recipient', async () => {
    const flags = ['--recipients', '+15550000001,15550000002', '--access-token', 'access']
    await stage.did('a', ['channel', 'add', 'team', '--whatsapp', outside.url + MESSAGES, ...flags])
    await stage.did('a', ['channel', 'send', 'team', 'for all'])
    const reached = () => replies().flatMap(({ to, text: { body } }) => (body === 'for all' ? [to] : []))
    await eventually('both have it', async () => reached().length === 2)
    expect(reached()).to.eql(['+15550000001', '+15550000002'])
  })
})

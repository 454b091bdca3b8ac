// Runs inside a namespace: a headless Firefox, and a stand-in for the push service that it is connected to.
// Arguments: the certificate, its key and a directory for the profile. The parent sends commands over the IPC channel.
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { on, once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { WebSocket, WebSocketServer } from 'ws'
import { startPushService } from '../../helpers/servers/push-service.ts'

const [certFile, keyFile, profile] = process.argv.slice(2)
const service = await startPushService({ certFile, keyFile }, 443, '0.0.0.0')
const state = { isAltering: false, acks: [] }

/** Speaks the protocol of Mozilla's push service. */
const mozilla = new WebSocketServer({ host: '127.0.0.1', port: 8900 }).on('connection', (socket) => {
  const send = (message) => socket.send(JSON.stringify(message))
  const ended = new Set()
  socket.on('message', (text) => {
    const { messageType, channelID, key, updates } = JSON.parse(String(text))
    const forward = (body) => {
      if (ended.has(channelID)) return 410
      if (state.isAltering) body[100] ^= 1
      const [data, headers] = [body.toString('base64url'), { encoding: 'aes128gcm' }]
      send({ messageType: 'notification', channelID, version: randomUUID(), data, headers })
      return 201
    }
    const accept = (more) => send({ messageType, status: 200, channelID, ...more })
    if (messageType === 'hello') accept({ uaid: 'stand-in', use_webpush: true })
    if (messageType === 'register') accept({ pushEndpoint: service.open(key.replaceAll('=', ''), forward) })
    if (messageType === 'unregister') accept(void ended.add(channelID))
    if (messageType === 'ack') state.acks.push(...updates.map(({ code }) => code))
  })
})
await once(mozilla, 'listening')

const PREFERENCES = {
  'dom.push.serverURL': 'ws://127.0.0.1:8900/',
  'dom.push.testing.allowInsecureServerURL': true,
  'dom.push.connection.enabled': true,
  'permissions.default.desktop-notification': 1,
  'alerts.useSystemBackend': false,
  'network.proxy.type': 0,
  'network.manage-offline-status': false,
  'intl.accept_languages': 'en',
}
mkdirSync(profile)
const lines = Object.entries(PREFERENCES).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});`)
writeFileSync(join(profile, 'user.js'), lines.join('\n'))
const firefox = spawn('firefox-esr', ['--headless', '--profile', profile, '--remote-debugging-port', '9222'], {
  stdio: ['ignore', 'ignore', 'pipe'],
  env: { ...process.env, HOME: profile },
})
for await (const line of createInterface(firefox.stderr)) if (line.includes('BiDi listening')) break
firefox.stderr.resume()

const driver = new WebSocket('ws://127.0.0.1:9222/session')
await once(driver, 'open')
let lastId = 0
/** Calls a method of WebDriver BiDi. */
async function call(method: string, params: object) {
  const [id, answers] = [++lastId, on(driver, 'message')]
  driver.send(JSON.stringify({ id, method, params }))
  for await (const [text] of answers) {
    const answer = JSON.parse(String(text))
    if (answer.id === id) return answer.result ?? Promise.reject(new Error(answer.message))
  }
}
await call('session.new', { capabilities: { alwaysMatch: { acceptInsecureCerts: true } } })
const [{ context }] = (await call('browsingContext.getTree', {})).contexts

const COMMANDS = {
  open: (url) => call('browsingContext.navigate', { context, url, wait: 'complete' }),
  async evaluate(expression) {
    const options = { target: { context }, awaitPromise: true, userActivation: true }
    return (await call('script.evaluate', { expression, ...options })).result?.value
  },
  picture: async () => (await call('browsingContext.captureScreenshot', { context })).data,
  alter: (isAltering) => (state.isAltering = isAltering),
  acks: () => state.acks,
}
process.on('message', async ([name, argument]) => process.send({ value: await COMMANDS[name](argument) }))
process.send({})

// For HEALTHCHECK and probes: exit code 0 when the node of this directory is ready, else 1, with the reasons. It is
// started every few seconds, so it loads next to nothing; `kairos status` takes ten times as long.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

const read = (name) => readFileSync(join(process.env.KAIROS_PATH ?? '.', name), 'utf8').trim()

function end(isReady, text) {
  process.stdout.write(`${text}\n`)
  process.exitCode = isReady ? 0 : 1
}

try {
  const headers = { authorization: `Bearer ${read('api.token')}` }
  const api = read('api')
  const { get } = await import(api.startsWith('https:') ? 'node:https' : 'node:http')
  // The certificate is for the names that others know, and not for this address.
  // Node's shared agent may go through the proxy that the environment names, which must not see the token.
  const asked = get(`${api}/readyz`, { headers, agent: false, rejectUnauthorized: false }, (answer) => {
    let text = ''
    answer.setEncoding('utf8').on('data', (chunk) => (text += chunk))
    answer.on('end', () => end(answer.statusCode === 200, text))
  })
  asked.on('error', (error) => end(false, `no answer: ${error.message}`))
} catch (error) {
  end(false, `the node is not running: ${error.message}`)
}

import { readFile } from 'node:fs/promises'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { readApiFiles } from '../../../node/base/storage/api-file.ts'
import { LONG_WORK, type Stage } from '../processes.ts'
import { Receiver } from '../servers/receiver.ts'

export const ENCRYPTING = { KAIROS_LEARN_ENCRYPTED_PREDICTIONS: 'true' }

/** Runs `model predict --encrypted` as an outsider with only `model.use`, through a proxy that records the requests. */
export async function predictCaptured(stage: Stage, node: string, model: string, file: string) {
  const { url } = await readApiFiles(resolvePaths({ path: stage.path(node), env: {} }))
  const { token } = await stage.json(node, ['token', 'create', 'outsider', '--allow', `model.use:${model}`])
  const proxy = await Receiver.open()
  proxy.answer = async (response, { method, url: path, headers: { authorization }, body }) => {
    const headers = { authorization, 'content-type': 'application/json' }
    const answer = await fetch(url + path, { method, headers, body })
    response.writeHead(answer.status, { 'content-type': 'application/json' }).end(await answer.text())
  }
  try {
    const args = ['model', 'predict', model, file, '--encrypted', '--api', proxy.url, '--token', token]
    const { predictions } = await stage.json('outsider', args, LONG_WORK)
    const bodies = proxy.requests.map(({ body }) => JSON.parse(body))
    const ciphertexts = bodies.flatMap((body) => body.ciphertexts ?? []).map((text) => Buffer.from(text, 'base64'))
    const sent = Buffer.concat([Buffer.from(JSON.stringify(proxy.requests)), ...ciphertexts])
    return { predictions, bodies, ciphertexts, sent }
  } finally {
    proxy.close()
  }
}

/** Counts the rows of a file that the bytes hold as text, as floats or as fixed-point numbers. The class is the last column. */
export async function rowsIn(sent: Buffer, file: string, scale = 1): Promise<number> {
  const lines = (await readFile(file, 'utf8')).trim().split('\n').slice(1)
  return lines.filter((line) => {
    const cells = line.split(',').slice(0, -1)
    const values = [...cells.map((cell) => Number(cell) / scale), 1]
    const fixed = BigInt64Array.from(values, (value) => BigInt(Math.round(value * 2 ** 14)))
    const forms = [Float32Array.from(values), Float64Array.from(values), fixed].map(({ buffer }) => Buffer.from(buffer))
    return [line, ...forms].some((form) => sent.includes(form))
  }).length
}

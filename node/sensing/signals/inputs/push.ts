import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { errorBody, kindOf } from '../../../base/host/errors.ts'
import { awaitMeshTime } from '../../../base/host/mesh-time.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { json } from '../../../base/http/answer.ts'
import { bearerOf, type Admit } from '../../../base/http/caller.ts'
import { Reply } from '../../../base/http/reply.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { formatOffset } from '../../../base/cli/span-text.ts'
import { readBound } from './binding.ts'
import { SeriesCache, type Precision } from './line-protocol.ts'
import type { Batch, NamedSignal } from '../own-signal.ts'
import { SECRET_PREFIX, type Registry } from '../registry.ts'
import { pingInflux, pushReadings, writeV1, writeV2 } from '../routes.ts'
import { parseLines } from './selection.ts'
import { checkStream } from '../settings.ts'

type WriteCall = Call<ParamsOf<typeof writeV1> & ParamsOf<typeof writeV2>>

/** InfluxDB's clients send 5000 lines at a time, and Telegraf's lines can have kilobytes. */
const MAX_BODY_BYTES = 16 * 2 ** 20

/** With thousands of series, a push names each only once or twice, so the next push reuses their parsing. */
const caches = new WeakMap<NamedSignal['settings'], SeriesCache>()
const MAX_CACHE_BYTES = 16 * 2 ** 20

const READINGS_URL = new RegExp(`^${pushReadings.path.replace('{name}', '[^/?#]+')}$`)

/** This release of InfluxDB takes writes at both paths. */
const INFLUX_VERSION = '1.8.10'

/** The codes of InfluxDB 2 by status. */
const INFLUX_CODES: Readonly<Record<number, string>> = {
  400: 'invalid',
  401: 'unauthorized',
  403: 'forbidden',
  404: 'not found',
  413: 'request too large',
  415: 'unsupported media type',
  503: 'unavailable',
  507: 'unavailable',
}

export function pushHandlers(node: NodeContext, registry: Registry): Handler[] {
  async function write(call: WriteCall): Promise<Reply> {
    const name = await authorizedSignal(node, registry, call)
    const text = await readBody(call)
    await requireMeshTime(node)
    await takeLines(registry.pushTarget(name), text, call.params.precision)
    return new Reply(204, {})
  }
  return [
    { ...serve(writeV2, write), formatError },
    { ...serve(writeV1, write), formatError },
    serve(pingInflux, ({ params: { verbose = '' } }) => {
      const { status, headers, body } = ['', '0', 'false'].includes(verbose)
        ? new Reply(204, {})
        : json({ version: INFLUX_VERSION })
      return new Reply(status, { ...headers, 'x-influxdb-version': INFLUX_VERSION, 'x-influxdb-build': 'OSS' }, body)
    }),
    serve(pushReadings, async ({ params: { name, values, times, stream } }) => {
      if (values.length > 0) await requireMeshTime(node)
      if (times !== undefined && times.length !== values.length)
        throw new CodedError('E_INVALID_INPUT', `there are ${values.length} values but ${times.length} times`)
      const signal = registry.pushTarget(name)
      if (signal.settings.series === true && values.length > 0)
        throw new CodedError(
          'E_INVALID_INPUT',
          `the signal ${name} keeps many series, but these readings do not name a series`,
          {
            hint: 'send line protocol to /api/v2/write',
          },
        )
      if (stream !== undefined) {
        const { rhythmHz } = signal.settings
        checkStream(signal.settings, stream.rateHz, times !== undefined)
        return { ...(await take(signal, { values, times: [], stream })), ...(rhythmHz && { rhythmHz }) }
      }
      // A signal that only measures may have times of any origin.
      for (const ms of signal.readingWriter === undefined ? [] : (times ?? [])) {
        const problem = signal.clock.problemOf(ms / 1000)
        if (problem !== undefined)
          throw new CodedError('E_INVALID_INPUT', `the time ${ms} ${problem}, so no reading was kept`, {
            hint: 'give the times in milliseconds since 1970, and check the sensor’s clock',
          })
      }
      return take(signal, { values, times: times?.map((ms) => ms / 1000) ?? [] })
    }),
  ]
}

/** Accepts a signal's secret for `pushReadings`, and for no other route. Unlike a token, it is checked without the cell. */
export function admitSecrets(registry: Registry): Admit {
  return ({ method, url = '', headers }) => {
    if (method !== 'POST' || !READINGS_URL.test(url)) return undefined
    const secret = bearerOf(headers.authorization)
    if (!secret?.startsWith(SECRET_PREFIX)) return undefined
    const name = registry.nameOfSecret(secret)
    if (name === undefined) return undefined
    return {
      name: `the secret of the signal ${name}`,
      right: 'admin',
      may: (action, resource) => action === pushReadings.action && resource === name,
    }
  }
}

async function requireMeshTime({ meshTime }: NodeContext): Promise<void> {
  if (await awaitMeshTime(meshTime)) return
  throw new CodedError('E_SIGNAL_TIME', 'this node has not known mesh time since it crashed, so no reading was kept', {
    hint: 'send the readings again; the wait ends when the node reaches its cell or its clock is set, or within ten minutes',
  })
}

async function takeLines(signal: NamedSignal, text: string, precision: Precision): Promise<void> {
  const known = signal.learned.facts.source
  const cache = caches.get(signal.settings) ?? new SeriesCache()
  const selection = { ...signal.settings, admit: signal.readingWriter?.admit, clock: signal.clock, cache }
  const { bad, problems, miss, ...batch } = readBound(signal, (source) =>
    parseLines(text, selection, precision, source),
  )
  if (selection.admit !== undefined && cache.bytes < MAX_CACHE_BYTES) caches.set(signal.settings, cache)
  else caches.delete(signal.settings)
  if (bad > 0) signal.noteBad(problems[0]!, bad)
  // Once the field has arrived, a batch with only other fields is no mistake.
  const lacksField = miss?.lacksField === true && known === undefined && signal.input.readings === 0
  if (lacksField) signal.noteBad(miss.text)
  else if (miss !== undefined) signal.noteSkipped(miss.lacksField ? undefined : miss.text)
  const { accepted, dropped } = await take(signal, batch)
  // Line protocol has no other way to say that a reading was not kept.
  const isAhead = signal.readingWriter !== undefined && dropped > 0
  const reasons = [
    ...(isAhead
      ? [`${dropped} with times in the future were dropped, up to ${formatOffset(signal.aheadS)} ahead`]
      : []),
    ...(lacksField ? [miss.text] : problems),
    ...(bad > problems.length ? [`${bad} were refused in all`] : []),
  ]
  if (reasons.length === 0) return
  // Telegraf does not send a batch again if the message contains "partial write".
  throw new CodedError('E_SIGNAL_INPUT', `partial write, readings kept: ${accepted}; ${reasons.join('; ')}`, {
    hint: isAhead ? 'check the clock of the sensor, and the parameter precision' : undefined,
  })
}

/** Resolves when the readings are durable, if the signal keeps them. */
async function take(signal: NamedSignal, batch: Batch): Promise<{ accepted: number; dropped: number }> {
  const counts = signal.take(batch)
  await Promise.all([signal.readingWriter?.recorder.sync(), signal.learned.saved])
  return counts
}

/** @returns the name of the signal that the caller may push to */
async function authorizedSignal({ api }: NodeContext, registry: Registry, call: WriteCall): Promise<string> {
  const token = tokenOf(call)
  const name = call.params.bucket ?? call.params.db
  const ofSecret = registry.nameOfSecret(token)
  if (ofSecret !== undefined) {
    // Clients insist on a bucket, and may have a default one. Only the name of another signal is a mistake.
    if (name === undefined || name === ofSecret || !registry.own.has(name)) return ofSecret
    throw new CodedError('E_SIGNAL_SECRET', `this secret can push only to the signal ${ofSecret}`)
  }
  if (token === '' || token.startsWith(SECRET_PREFIX))
    throw new CodedError('E_UNAUTHORIZED', token === '' ? 'the request has no token' : 'no signal has this secret', {
      hint: `send "Authorization: Token SECRET" with the secret that ${kairos('signal add --push')} printed`,
    })
  const caller = await api.authenticate(token)
  if (name === undefined) throw new CodedError('E_PARAMETER', 'name the signal in the parameter bucket or db')
  // An empty push lets the dispatcher decide on the caller's rights, as it does for every other call.
  await api.call(pushReadings, { name, values: [] }, { caller })
  return name
}

function tokenOf({ header, params }: WriteCall): string {
  const [, scheme = '', given] = /^(Token|Bearer|Basic) +(\S+)$/i.exec(header('authorization') ?? '') ?? []
  if (given === undefined) return params.p ?? ''
  const text = scheme.toLowerCase() === 'basic' ? Buffer.from(given, 'base64').toString() : given
  // The form USER:PASSWORD may also follow the scheme Token. The user does not matter.
  return text.slice(text.indexOf(':') + 1)
}

async function readBody({ header, upload }: WriteCall): Promise<string> {
  const tooLarge = (): CodedError =>
    new CodedError('E_BODY_TOO_LARGE', `the body is over the limit of ${MAX_BODY_BYTES} bytes, packed or unpacked`, {
      hint: 'send smaller batches',
    })
  const encoding = header('content-encoding')?.toLowerCase() ?? 'identity'
  if (encoding !== 'gzip' && encoding !== 'identity')
    throw new CodedError('E_CONTENT_TYPE', 'the only content encoding that is accepted is gzip')
  if (Number(header('content-length') ?? 0) > MAX_BODY_BYTES) throw tooLarge()
  const body = await readUpTo(upload(), MAX_BODY_BYTES)
  if (body.length > MAX_BODY_BYTES) throw tooLarge()
  if (encoding === 'identity' || body.length === 0) return body.toString()
  try {
    return (await promisify(gunzip)(body, { maxOutputLength: MAX_BODY_BYTES })).toString()
  } catch (cause) {
    if (codeOf(cause) === 'ERR_BUFFER_TOO_LARGE') throw tooLarge()
    throw new CodedError('E_INVALID_INPUT', 'the body is not valid gzip', { cause })
  }
}

/** InfluxDB 2 clients read `code` and `message`, and InfluxDB 1 clients read `error`. */
function formatError(error: unknown): Reply {
  const { status } = kindOf(error)
  const { message: what, hint } = errorBody(error).error
  const message = hint === undefined ? what : `${what} (${hint})`
  return json({ code: INFLUX_CODES[status] ?? 'internal error', message, error: message }, status)
}

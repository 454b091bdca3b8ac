import {
  formatVerifierKey,
  MAX_ADD_CHECKPOINT_BYTES,
  parseVerifierKey,
  SIZE_TYPE,
  type NoteKey,
} from '../../../consensus/tlog/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { bad, good, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { text } from '../../base/http/answer.ts'
import { serve } from '../../base/http/serve.ts'
import { originOf } from '../journal/index.ts'
import { requireTrustedTime } from '../../mesh/time/index.ts'
import type { WitnessConfig } from './config.ts'
import { WitnessedLogs, type LogsInit } from './logs.ts'
import * as route from './routes.ts'

const TEXT_TYPE = 'text/plain; charset=utf-8'
/** Anybody may call, so nobody may hold a connection for longer than this. */
const MAX_READ_MS = 10_000

export function create(node: NodeContext, config: WitnessConfig): RunningFeature {
  const { membership, privateKey, events } = node
  const name = originOf(membership.meshId, membership.self.peerId)
  const own: NoteKey = { name, kind: 'timed', publicKey: privateKey.publicKey.raw }
  let logs: WitnessedLogs
  return {
    async start() {
      const sign = (message: Uint8Array) => privateKey.sign(message)
      // The journal records the event, so this node's cosignatures are themselves logged and signed.
      const tell: LogsInit['tell'] = (event) => events.publish('log', event)
      const rows = node.store('witness')
      const requireTime = (): void => requireTrustedTime(node.clock)
      logs = await WitnessedLogs.open({ keys: keysOf(config), own, sign, rows, now: node.clock.now, requireTime, tell })
    },
    handlers: [
      serve(route.listLogs, async function* () {
        yield* logs.list()
      }),
      serve(route.showWitnessKey, () => ({ key: formatVerifierKey(own) })),
      serve(route.addCheckpoint, async ({ upload }) => {
        const answer = await logs.add(await read(upload()))
        if ('known' in answer) return text(`${answer.known}\n`, SIZE_TYPE, 409)
        return text(answer.signature, TEXT_TYPE)
      }),
      serve(route.readHead, async ({ params: { rest } }) => {
        const [, hash = ''] = /^([0-9a-f]{64})\/checkpoint$/.exec(rest) ?? []
        const head = await logs.newest(hash)
        if (head === undefined) throw new CodedError('E_WITNESS_LOG', 'no log of that name was signed here')
        return text(head, TEXT_TYPE)
      }),
    ],
    checks: () => checks(logs),
  }
}

function keysOf({ logs }: WitnessConfig): Map<string, NoteKey[]> {
  const named = logs.map((log) => {
    const key = parseVerifierKey(typeof log === 'string' ? log : log.key)!
    return { origin: typeof log === 'string' ? key.name : log.origin, key }
  })
  return new Map(
    [...Map.groupBy(named, ({ origin }) => origin)].map(([origin, all]) => [origin, all.map(({ key }) => key)]),
  )
}

async function read(upload: AsyncIterable<Uint8Array>): Promise<string> {
  const end = performance.now() + MAX_READ_MS
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const chunk of upload) {
    chunks.push(chunk)
    length += chunk.byteLength
    if (length > MAX_ADD_CHECKPOINT_BYTES)
      throw new CodedError('E_BODY_TOO_LARGE', `the body is over the limit of ${MAX_ADD_CHECKPOINT_BYTES} bytes`)
    if (performance.now() > end) throw new CodedError('E_TIMEOUT', 'the body comes too slowly')
  }
  return Buffer.concat(chunks).toString()
}

function checks(logs: WitnessedLogs): Finding[] {
  const all = logs.list()
  const rewritten = all.filter(({ state }) => state === 'rewritten').map(({ origin }) => origin)
  if (rewritten.length > 0)
    return [
      bad(
        'witness of logs',
        `${rewritten.join(', ')}: the log has signed two heads that cannot both be true`,
        `tell those who rely on it, and remove it from witness.logs; ${kairos('witness ls --json', '')} shows both heads`,
      ),
    ]
  const signed = all.filter(({ checked }) => checked !== null).length
  return all.length === 0 ? [] : [good('witness of logs', `${signed} of ${all.length} logs have asked for a signature`)]
}

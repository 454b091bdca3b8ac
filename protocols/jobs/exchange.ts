import type { Libp2p, PeerId, Stream } from '@libp2p/interface'
import { z } from 'zod'
import { askOne } from '../shared/ask.ts'
import { defineCodec } from '../shared/codec.ts'
import { CodedError } from '../shared/errors.ts'
import { bytes, errorOf, failed, failureOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readRequest } from '../shared/read-request.ts'
import { serve } from '../shared/serve.ts'
import { WorkCount } from '../shared/work-count.ts'
import { SALT_BYTES } from './votes.ts'

export const JOBS_PROTOCOL = '/kairos/jobs/1.0.0'
const TIMEOUT_MS = 15_000
const MAX_STREAMS = 32

const cid = z.string().regex(/^[a-z2-7]{1,100}$/)

const request = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('progress'), job: cid }),
  z.strictObject({
    type: z.literal('commit'),
    spec: bytes(1, 2048),
    timeLimitSeconds: z.number().min(0.001).max(86_400),
  }),
  z.strictObject({ type: z.literal('reveal'), job: cid }),
])
const answer = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('progress'),
    phase: z.enum(['queued', 'fetching', 'running', 'checking']),
    log: bytes(0, 65_536),
  }),
  z.strictObject({ type: z.literal('pending') }),
  z.strictObject({ type: z.literal('commitment'), hash: bytes(32) }),
  z.strictObject({ type: z.literal('vote'), result: cid, salt: bytes(SALT_BYTES), signature: bytes(64) }),
  failed,
])
export type JobsRequest = z.infer<typeof request>
export type JobsAnswer = Exclude<z.infer<typeof answer>, { type: 'error' }>

const requestCodec = defineCodec('jobs request', 4096, request)
const answerCodec = defineCodec('jobs answer', 66_560, answer)
export const jobsCodecs = [requestCodec, answerCodec] as const

/** @throws {CodedError} the peer's error; E_PEER_UNREACHABLE, E_JOB_EXCHANGE, E_TIMEOUT, E_ABORTED */
export async function askJobs(
  open: (signal: AbortSignal) => Promise<Stream>,
  question: JobsRequest,
  signal: AbortSignal,
): Promise<JobsAnswer> {
  const options = { signal, timeoutMs: TIMEOUT_MS, brokenCode: 'E_JOB_EXCHANGE' }
  const given = await askOne(open, requestCodec.encode(question), answerCodec, options)
  if (given.type === 'error') throw errorOf(given)
  return given
}

/** Registers the protocol. The caller removes it with `libp2p.unhandle`. */
export async function serveJobs(
  libp2p: Libp2p,
  respond: (request: JobsRequest, peer: PeerId) => Promise<JobsAnswer>,
): Promise<void> {
  const work = new WorkCount(MAX_STREAMS, 256)
  await serve(libp2p, JOBS_PROTOCOL, {
    maxStreams: MAX_STREAMS,
    timeoutMs: TIMEOUT_MS,
    async respond(stream, peer, signal) {
      const done = await work.run(peer.toString(), async () => {
        const options = { timeoutMs: TIMEOUT_MS, faultCode: 'E_JOB_EXCHANGE', signal }
        const asked = await readRequest(stream, requestCodec, options)
        await writeFrame(stream, answerCodec.encode(await respond(asked, peer).catch(failureOf)), signal)
      })
      if (done === undefined) throw new CodedError('E_CELL_BUSY', 'too many requests at once')
    },
  })
}

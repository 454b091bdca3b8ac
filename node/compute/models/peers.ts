import type { PeerId } from '@libp2p/interface'
import { z } from 'zod'
import { askModels, MODELS_PROTOCOL } from '../../../protocols/models/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { openFeatureStream } from '../../mesh/membership/index.ts'
import type { Message } from './engines/engine.ts'
import { parseJson } from './manifest.ts'
import { askedModel, job } from './schemas.ts'

/** protocols/models/spec.md describes these. */
const peerCall = z.discriminatedUnion('type', [
  z.object({ type: z.enum(['state', 'list', 'ps']) }),
  z.object({
    type: z.literal('run'),
    name: askedModel,
    cid: z
      .string()
      .regex(/^[a-zA-Z0-9]{8,128}$/)
      .nullable(),
    job,
  }),
  z.object({ type: z.literal('route'), name: askedModel, job }),
])
export type PeerCall = z.output<typeof peerCall>

/** @throws {CodedError} E_INVALID_INPUT, E_FORBIDDEN */
export function readCall(bytes: Uint8Array, role: string | undefined): PeerCall {
  const call = peerCall.safeParse(parseJson(bytes)).data
  if (call === undefined) throw new CodedError('E_INVALID_INPUT', 'the call is not valid')
  // A CID can name any content, and a light node must not make an engine load files that are not in the registry.
  if (call.type === 'run' && role !== 'full')
    throw new CodedError('E_FORBIDDEN', 'only a full node may choose the files that a member runs')
  return call
}

export async function* askPeer(
  node: NodeContext,
  peer: PeerId,
  call: PeerCall,
  signal: AbortSignal,
): AsyncGenerator<Message> {
  const open = (ended: AbortSignal) => openFeatureStream(node, peer, { id: MODELS_PROTOCOL, topic: 'models' }, ended)
  for await (const bytes of askModels(open, Buffer.from(JSON.stringify(call)), signal))
    yield checked(z.looseObject({}), parseJson(bytes))
}

/** Asks for an answer of one message. */
export async function askOnce<T>(answer: AsyncIterable<Message>, schema: z.ZodType<T>): Promise<T> {
  let message: Message | undefined
  for await (const one of answer) {
    if (message !== undefined) throw malformed()
    message = one
  }
  return checked(schema, message)
}

export function checked<T>(schema: z.ZodType<T>, message: unknown): T {
  const parsed = schema.safeParse(message)
  if (!parsed.success) throw malformed()
  return parsed.data
}

function malformed(): CodedError {
  return new CodedError('E_ENGINE', 'the answer of the engine or its member is not valid')
}

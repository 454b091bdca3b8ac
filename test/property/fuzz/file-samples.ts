import { errorCodec, headCodec } from '../../../protocols/calls/wire.ts'

/** One valid frame of each decoder of calls. */
export const FILE_SAMPLES: Readonly<Record<string, Uint8Array>> = {
  'call head': headCodec.encode({ route: 'POST /api/v1/names/set', token: { subject: 'shop', rights: ['name.set'] } }),
  'call error': errorCodec.encode({ type: 'error', code: 'E_FORBIDDEN', message: 'no', hint: 'ask' }),
}

// A client for single gRPC calls to etcd.
import { connect, constants, type ClientHttp2Session, type SecureClientSessionOptions } from 'node:http2'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { printable } from '../../../../base/cli/text.ts'

const PREFIX_BYTES = 5
const MAX_ANSWER_BYTES = 33_554_432
const IDLE_MS = 30_000
const CODE_BY_TEXT: readonly (readonly [RegExp, string])[] = [
  [/has been compacted/, 'E_KV_COMPACTED'],
  [/lease not found/, 'E_KV_LEASE_NOT_FOUND'],
  [/lease already exists/, 'E_KV_LEASE_EXISTS'],
  [/too large|larger than max/, 'E_KV_TOO_LARGE'],
  [/invalid auth token|authentication failed|user name is empty/, 'E_UNAUTHORIZED'],
  [/permission denied/, 'E_FORBIDDEN'],
  [/leader|timed out|too many requests/, 'E_NO_QUORUM'],
]

export type Field = readonly [number: number, value: Uint8Array | bigint]

export function encode(fields: readonly Field[]): Uint8Array {
  const writer = new BinaryWriter()
  for (const [number, value] of fields)
    if (typeof value === 'bigint') writer.tag(number, WireType.Varint).int64(BigInt.asIntN(64, value))
    else writer.tag(number, WireType.LengthDelimited).bytes(value)
  return writer.finish()
}

/** The fields of a protobuf message, by number. */
export class Fields {
  readonly #fields: Field[] = []

  constructor(bytes: Uint8Array) {
    for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
      const [number, type] = reader.tag()
      if (type === WireType.Varint) this.#fields.push([number, BigInt(reader.int64())])
      else if (type === WireType.LengthDelimited) this.#fields.push([number, reader.bytes()])
      else reader.skip(type, number)
    }
  }

  int(number: number): bigint {
    const value = this.#fields.find(([one]) => one === number)?.[1]
    return typeof value === 'bigint' ? value : 0n
  }

  list(number: number): Buffer[] {
    return this.#fields.flatMap(([one, value]) =>
      one === number && typeof value !== 'bigint' ? [Buffer.from(value.buffer, value.byteOffset, value.length)] : [],
    )
  }

  bytes(number: number): Buffer {
    return this.list(number)[0] ?? Buffer.alloc(0)
  }
}

export class Connection {
  token: string | undefined
  readonly #url: string
  readonly #tls: SecureClientSessionOptions
  readonly #signal: AbortSignal
  #session: ClientHttp2Session | undefined

  constructor(url: string, tls: SecureClientSessionOptions, signal: AbortSignal) {
    this.#url = url
    this.#tls = tls
    this.#signal = signal
  }

  close(): void {
    this.#session?.destroy()
  }

  async call(method: string, fields: readonly Field[]): Promise<Fields> {
    try {
      return new Fields(await this.#exchange(method, encode(fields)))
    } catch (error) {
      this.#signal.throwIfAborted()
      if (error instanceof CodedError) throw error
      const reason = printable(messageOf((error as Error).cause ?? error).trim())
      throw new CodedError('E_KV_ETCD', `there is no answer from etcd at ${this.#url}: ${reason}`, {
        hint: 'give the client URL of a running member; for https:// give --cacert, --cert and --key as for etcdctl',
      })
    }
  }

  #exchange(method: string, body: Uint8Array): Promise<Buffer> {
    if (this.#session === undefined || this.#session.destroyed || this.#session.closed)
      this.#session = connect(this.#url, this.#tls).on('error', () => undefined)
    const head = { ':method': 'POST', ':path': `/etcdserverpb.${method}`, 'content-type': 'application/grpc' }
    const token = this.token === undefined ? {} : { token: this.token }
    const stream = this.#session.request({ ...head, te: 'trailers', ...token }, { signal: this.#signal })
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = []
      const headers: Record<string, unknown> = {}
      let size = 0
      stream.setTimeout(IDLE_MS, () => stream.destroy(new Error(`it was silent for ${IDLE_MS / 1000} s`)))
      for (const event of ['response', 'trailers']) stream.on(event, (more: object) => Object.assign(headers, more))
      stream.on('data', (chunk: Buffer) => {
        if ((size += chunk.length) <= MAX_ANSWER_BYTES) return void chunks.push(chunk)
        reject(new CodedError('E_KV_TOO_LARGE', 'an answer of etcd is larger than 32 MiB'))
        stream.close(constants.NGHTTP2_CANCEL)
      })
      stream.on('error', reject).on('close', () => {
        const [status, answer] = [headers['grpc-status'], Buffer.concat(chunks)]
        if (status !== undefined && status !== '0') return reject(this.#refusal(String(headers['grpc-message'])))
        const isWhole = answer.length >= PREFIX_BYTES && answer.readUInt32BE(1) === answer.length - PREFIX_BYTES
        if (status === '0' && isWhole) return resolve(answer.subarray(PREFIX_BYTES))
        reject(new Error('the connection ended without a gRPC answer'))
      })
      const prefix = Buffer.alloc(PREFIX_BYTES)
      prefix.writeUInt32BE(body.length, 1)
      stream.end(Buffer.concat([prefix, body]))
    })
  }

  #refusal(text: string): CodedError {
    const code = CODE_BY_TEXT.find(([pattern]) => pattern.test(text))?.[1] ?? 'E_KV_ETCD'
    const hint = code === 'E_UNAUTHORIZED' ? 'give --user NAME:PASSWORD' : undefined
    return new CodedError(code, `etcd at ${this.#url} answered: ${printable(text.slice(0, 300))}`, { hint })
  }
}

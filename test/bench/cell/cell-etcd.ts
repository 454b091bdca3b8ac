import { execFileSync, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { encode as varint } from 'uint8-varint'
import { holdPort } from '../../helpers/ports.ts'
import { eventually } from '../../helpers/processes.ts'
import { post, VALUE, type Write } from './cell-load.ts'

const base64 = (text: string) => Buffer.from(text).toString('base64')

/** Three etcd processes on loopback. They encrypt what they send to each other, as the members of a cell do. */
export class ThreeEtcds {
  readonly #root: string
  readonly #children: ChildProcess[]
  readonly #urls: string[]

  private constructor(root: string, children: ChildProcess[], urls: string[]) {
    this.#root = root
    this.#children = children
    this.#urls = urls
  }

  /** @returns undefined when there is no etcd on the PATH */
  static version(): string | undefined {
    try {
      return /etcd Version: (\S+)/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' }))?.[1]
    } catch {
      return undefined
    }
  }

  static describe(): string {
    const version = ThreeEtcds.version()
    return version === undefined ? 'etcd is not on the PATH.' : `etcd ${version} runs with TLS between its members.`
  }

  static async start(): Promise<ThreeEtcds> {
    const root = await mkdtemp(join(tmpdir(), 'k-etcd-'))
    const ports = await Promise.all(Array.from({ length: 6 }, () => holdPort(0)))
    await Promise.all(ports.map(({ release }) => release()))
    const url = (at: number) => `${at < 3 ? 'https' : 'http'}://127.0.0.1:${ports[at]!.port}`
    const cluster = [0, 1, 2].map((n) => `n${n}=${url(n)}`).join(',')
    const children = [0, 1, 2].map((n) => {
      const peer = ['--peer-auto-tls', '--listen-peer-urls', url(n), '--initial-advertise-peer-urls', url(n)]
      const client = ['--listen-client-urls', url(3 + n), '--advertise-client-urls', url(3 + n)]
      const start = ['--name', `n${n}`, '--data-dir', join(root, `n${n}`), '--initial-cluster', cluster]
      return spawn('etcd', [...start, ...peer, ...client], { stdio: 'ignore' })
    })
    const etcds = new ThreeEtcds(root, children, [3, 4, 5].map(url))
    await eventually('etcd takes writes', () =>
      etcds
        .writer()('first')
        .then(
          () => true,
          () => false,
        ),
    )
    return etcds
  }

  writer(url = this.#urls[0]!): Write {
    return (key) => post(`${url}/v3/kv/put`, { key: base64(key), value: base64(VALUE) })
  }

  /** To the leader, as ours: over its HTTP gateway, and over gRPC. */
  async leaderWriters(): Promise<Record<string, Write>> {
    const url = await this.leaderUrl()
    return { etcd: this.writer(url), 'etcd over gRPC': grpcWriter(url) }
  }

  async leaderUrl(): Promise<string> {
    for (const url of this.#urls) {
      const answer = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' })
      const { header, leader } = (await answer.json()) as { header: { member_id: string }; leader: string }
      if (header.member_id === leader) return url
    }
    throw new Error('etcd has no leader')
  }

  async close(): Promise<void> {
    for (const child of this.#children) child.kill('SIGKILL')
    await Promise.all(this.#children.map((child) => child.exitCode ?? once(child, 'exit')))
    await rm(this.#root, { recursive: true, force: true })
  }
}

function grpcWriter(url: string): Write {
  // Each request is told of a failure, too.
  const session = connect(url).on('error', () => undefined)
  const headers = {
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Put',
    'content-type': 'application/grpc',
    te: 'trailers',
  }
  return (key) =>
    new Promise((resolve, reject) => {
      let status: unknown
      const request = session.request(headers).on('error', reject)
      request.on('trailers', (trailers) => (status = trailers['grpc-status']))
      request.on('close', () => (status === '0' ? resolve() : reject(new Error(`etcd: gRPC status ${String(status)}`))))
      request.resume().end(putRequest(key))
    })
}

/** Key and value as the fields 1 and 2 of a protobuf, after gRPC's flag and length. */
function putRequest(key: string): Buffer {
  const fields = [key, VALUE].flatMap((text, at) => [
    Buffer.of(((at + 1) << 3) | 2),
    varint(text.length),
    Buffer.from(text),
  ])
  const message = Buffer.concat([Buffer.alloc(5), ...fields])
  message.writeUInt32BE(message.length - 5, 1)
  return message
}

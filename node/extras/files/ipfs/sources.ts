import type { CID } from 'multiformats/cid'
import { z } from 'zod'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { JSON_TYPE } from '../../../base/http/route.ts'
import type { SourceRecord } from '../../../files/pins/index.ts'
import type { IpfsConfig } from './config.ts'
import { SYSTEM_TRANSPORT, type Transport } from './public-dialer.ts'
import { Source } from './source.ts'

const MAX_PROVIDERS = 5
const MAX_ANSWER_BYTES = 1_048_576
const MAX_RECORD_BYTES = 10_240
const RECORD_TYPE = 'application/vnd.ipfs.ipns-record'
const STALL_MS = 30_000
const HTTPS_ADDRESS =
  /^\/(?:(?:dns[46]?|ip4)\/([a-z0-9.-]{1,253})|ip6\/([0-9a-f:.]{2,45}))\/tcp\/(\d{1,5})\/(?:https|tls\/http)(?:\/p2p\/\w+)?$/i

const providersSchema = z.object({ Providers: z.array(z.object({ Addrs: z.array(z.string()).nullish() })).nullish() })

export type OnFailure = (source: string, message: string) => void

/** The configured gateways and routers. */
export class Sources {
  /** A source that makes no progress for this long is given up. */
  readonly stallMs: number
  readonly #gateways: Source[]
  readonly #routers: Source[]
  readonly #transport: Transport

  constructor({ gateways, routers }: IpfsConfig, { transport = SYSTEM_TRANSPORT, stallMs = STALL_MS } = {}) {
    this.#gateways = gateways.map((url) => new Source(url))
    this.#routers = routers.map((url) => new Source(url))
    this.#transport = transport
    this.stallMs = stallMs
  }

  get isEmpty(): boolean {
    return this.#gateways.length + this.#routers.length === 0
  }

  /** Yields the configured gateways, and then the providers. A router is asked only if the caller reads that far. */
  async *of(root: CID, onFailure: OnFailure, signal: AbortSignal): AsyncGenerator<Source> {
    yield* this.#gateways
    const tried = new Set<string>()
    for (const router of this.#routers) {
      const urls = await this.#providers(router, root, signal).catch((error: unknown) => {
        signal.throwIfAborted()
        onFailure(router.name, messageOf(error))
        return []
      })
      for (const url of urls) {
        if (tried.has(url)) continue
        tried.add(url)
        const provider = new Source(url, this.#transport)
        try {
          yield provider
        } finally {
          provider.close()
        }
        if (tried.size === MAX_PROVIDERS) return
      }
    }
  }

  /** Asks every source for the record of an IPNS name. The caller must verify the records. */
  async records(address: string, signal: AbortSignal): Promise<SourceRecord[]> {
    const ask = async (source: Source, path: string): Promise<SourceRecord> => {
      try {
        const bytes = await source.read(path, RECORD_TYPE, MAX_RECORD_BYTES, this.#limited(signal))
        return { source: source.name, bytes }
      } catch (error) {
        signal.throwIfAborted()
        return { source: source.name, error: messageOf(error) }
      }
    }
    return Promise.all([
      ...this.#gateways.map((source) => ask(source, `/ipns/${address}?format=ipns-record`)),
      ...this.#routers.map((source) => ask(source, `/routing/v1/ipns/${address}`)),
    ])
  }

  close(): void {
    for (const source of [...this.#gateways, ...this.#routers]) source.close()
  }

  #limited(signal: AbortSignal): AbortSignal {
    return anySignal([signal, AbortSignal.timeout(this.stallMs)])
  }

  async #providers(router: Source, root: CID, signal: AbortSignal): Promise<string[]> {
    const path = `/routing/v1/providers/${root.toV1()}?filter-protocols=transport-ipfs-gateway-http`
    const answer = await router.read(path, JSON_TYPE, MAX_ANSWER_BYTES, this.#limited(signal))
    const parsed = providersSchema.safeParse(JSON.parse(answer.toString()))
    if (!parsed.success) throw new Error('its answer is not a list of providers')
    const urls = (parsed.data.Providers ?? []).flatMap(({ Addrs }) => (Addrs ?? []).flatMap(urlsIn).slice(0, 1))
    if (urls.length === 0) throw new Error('it knows no provider with an HTTPS address')
    return urls
  }
}

function urlsIn(address: string): string[] {
  const [, host, ip6, port] = HTTPS_ADDRESS.exec(address) ?? []
  const url = `https://${host ?? `[${ip6}]`}:${port}`
  return port !== undefined && URL.canParse(url) ? [url] : []
}

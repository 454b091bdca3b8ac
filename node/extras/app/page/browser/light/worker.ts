import '../polyfills.ts'
import { Semaphore } from '../../../../../../protocols/shared/semaphore.ts'
import './platform/no-eval.ts'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { DEFAULT_TRUSTING_MS } from '../../../../../../consensus/light/index.ts'
import { codeOf, CodedError, messageOf } from '../../../../../../protocols/shared/errors.ts'
import { redeemTicket } from '../../../../../mesh/membership/join.ts'
import { readPeerAddress } from '../../../../../mesh/network/addresses/read-address.ts'
import {
  CHANNEL,
  tell,
  type LightError,
  type LightJoin,
  type LightMessage,
  type LightRequest,
  type LightState,
} from './messages.ts'
import { LightNode } from './node.ts'
import { forgetAll, readPlace, writePlace } from './store.ts'

const TELL_MS = 1000
const JOIN_MS = 30_000
const NOT_JOINED: LightState = {
  name: null,
  peerId: null,
  connected: [],
  signals: 0,
  epoch: null,
  problem: null,
}

/**
 * The light node of this browser. Each page starts a worker, and the first one runs the node for all until it is
 * closed.
 */
class LightWorker {
  readonly #channel = new BroadcastChannel(CHANNEL)
  #node: LightNode | undefined
  /** Why it did not start. */
  #problem: LightError | null = null
  readonly #fetching = new Semaphore(1)

  async run(): Promise<void> {
    this.#channel.addEventListener('message', ({ data }: MessageEvent<LightMessage>) => {
      if (data.type === 'ask') void this.#answer(data.id, data.request)
    })
    await this.#start().catch((error: unknown) => (this.#problem = told(error)))
    this.#tell()
    setInterval(() => this.#tell(), TELL_MS)
  }

  async #answer(id: string, request: LightRequest): Promise<void> {
    try {
      this.#say({ type: 'answer', id, value: await this.#do(request) })
    } catch (error) {
      this.#say({ type: 'answer', id, error: told(error) })
    }
    this.#tell()
  }

  async #do(request: LightRequest): Promise<unknown> {
    switch (request.do) {
      case 'join':
        return this.#join(request)
      case 'meet':
        return this.#meet(request.addresses)
      case 'leave':
        return this.#leave()
      case 'fetch':
        return this.#fetch(request.path)
    }
  }

  async #join({ ticket, at, addresses, checkpoint }: LightJoin): Promise<void> {
    if (this.#node !== undefined) return
    const privateKey = await generateKeyPair('Ed25519')
    const name = `browser-${privateKey.publicKey.toString().slice(-6)}`
    const { genesis, chain } = await redeemTicket({
      privateKey,
      name,
      ticket,
      transports: ['noise'],
      at: at.map(readPeerAddress),
      signal: AbortSignal.timeout(JOIN_MS),
    }).catch((error: unknown) => {
      throw codeOf(error) === 'E_ISSUER_UNREACHABLE' ? unreached(at, error) : error
    })
    const bootstrap = [...at, ...addresses]
    const isOld = Date.now() - genesis.created > DEFAULT_TRUSTING_MS
    await writePlace({ key: privateKey.raw, name, genesis, chain, bootstrap, checkpoint: isOld ? checkpoint : null })
    await this.#start()
  }

  async #meet(addresses: string[]): Promise<void> {
    const place = await readPlace()
    if (place === undefined || this.#node === undefined) return
    await this.#node.meet(addresses)
    await writePlace({ ...place, bootstrap: addresses })
  }

  /** Fetches run one at a time, because each needs the bitswap protocol for itself. */
  #fetch(path: string): Promise<Blob> {
    const node = this.#node
    if (node === undefined) throw new CodedError('E_MEMBERSHIP_MISSING', 'this browser is not a node of the mesh')
    return this.#fetching.run(() => node.fetch(path))
  }

  async #leave(): Promise<void> {
    await this.#node?.stop()
    this.#node = undefined
    await forgetAll()
  }

  async #start(): Promise<void> {
    const place = await readPlace()
    if (place !== undefined) this.#node = await LightNode.start(place, VERSION)
    this.#problem = null
  }

  #tell(): void {
    this.#say({ type: 'state', state: this.#node?.state ?? { ...NOT_JOINED, problem: this.#problem } })
  }

  #say(message: LightMessage): void {
    tell(this.#channel, message)
  }
}

function unreached(at: string[], cause: unknown): CodedError {
  return new CodedError('E_ISSUER_UNREACHABLE', `this browser does not reach the node at ${at.join(' or ')}`, {
    hint: 'it needs an address in network.listen that ends in /ws and that this machine reaches, and Noise as security.transport',
    cause,
  })
}

function told(error: unknown): LightError {
  const hint = error instanceof CodedError ? error.hint : undefined
  return { code: codeOf(error), message: messageOf(error), hint }
}

/** The version of the software, inserted by the build. */
declare const VERSION: string

void navigator.locks.request(CHANNEL, async () => {
  await new LightWorker().run()
  await new Promise(() => undefined)
})

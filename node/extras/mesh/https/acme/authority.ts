import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { messageOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { Sublevel } from '../../../../base/storage/sublevel.ts'
import type { Log } from '../../../../base/telemetry/log.ts'
import type { Certificate } from '../certificate.ts'
import type { AcmeConfig } from '../config.ts'
import type { Proof } from '../types.ts'
import { byHandshake, byHook, byResponder, recordNameOf, type Solver } from './challenges.ts'
import { AcmeClient } from './client.ts'
import { orderCertificate } from './order.ts'
import { Renewal } from './renewal.ts'
import { startResponder } from './responder.ts'
import { renewalIdOf, typeOf } from './signing.ts'

export interface AuthorityInit {
  config: AcmeConfig
  /** The public port, and the proofs that it shows to the authority. */
  port: number
  proofs: Map<string, Proof>
  onChange(): void
  count(result: string): void
}

/** Orders and renews the certificates of the hosts in the configuration. No request of a visitor leads here. */
export class Authority {
  readonly #node: NodeContext
  readonly #init: AuthorityInit
  readonly #store: Sublevel
  readonly #log: Log
  readonly #count: (result: string) => void
  readonly #handshake: Solver
  readonly #dns: Solver | undefined
  readonly #records = new Map<string, string>()
  readonly #renewals: Renewal[] = []
  readonly #turn = new Semaphore(1)
  #stopResponder: (() => Promise<void>) | undefined

  constructor(node: NodeContext, init: AuthorityInit) {
    const { dns_hook: hook, dns_port: dnsPort } = init.config
    this.#node = node
    this.#init = init
    this.#store = node.store('https')
    this.#log = node.log.forComponent('kairos:https')
    this.#count = init.count
    this.#handshake = byHandshake(init.proofs, init.port)
    if (dnsPort !== undefined) this.#dns = byResponder(this.#records)
    if (hook !== undefined)
      this.#dns = byHook(hook, (error) => this.#log.warn('the DNS hook did not remove its record', { error }))
  }

  async start(): Promise<void> {
    const { dns_host: host = '0.0.0.0', dns_port: port } = this.#init.config
    if (port !== undefined) this.#stopResponder = await startResponder(host, port, this.#records)
  }

  async stop(): Promise<void> {
    const stop = this.#stopResponder
    this.#stopResponder = undefined
    await stop?.()
  }

  /** Wildcards get a certificate of their own, so that a fault in DNS takes no other host down. */
  async add(hosts: readonly string[]): Promise<Renewal[]> {
    const wildcards = hosts.filter((host) => host.startsWith('*'))
    const groups = hosts.filter((host) => !wildcards.includes(host)).map((host) => [host])
    if (wildcards.length > 0 && this.#dns !== undefined) groups.push(wildcards)
    for (const host of groups.flat()) this.#records.set(recordNameOf(host), '')
    const added = await Promise.all(groups.map((group) => this.#open(group)))
    this.#renewals.push(...added)
    return added
  }

  /** A failure is kept with its certificate, where `doctor` finds it. */
  async tend(signal: AbortSignal): Promise<void> {
    for (const renewal of this.#renewals)
      await this.#turn
        .run(async () => (this.#renewals.some(({ isQuiet }) => isQuiet) ? undefined : renewal.tend(signal)), signal)
        .catch(() => undefined)
  }

  /** Orders without waiting for a pause to end. @throws the first failure, once the others are tried or the authority asks for a pause */
  async renew(isForced: boolean, signal: AbortSignal): Promise<void> {
    const failures: unknown[] = []
    for (const renewal of this.#renewals) {
      await this.#turn
        .run(async () => (isForced || renewal.isWanted ? renewal.order(signal) : undefined), signal)
        .catch((error: unknown) => failures.push(error))
      if (failures.length > 0 && renewal.isQuiet) break
    }
    if (failures.length > 0) throw failures[0]
  }

  #open(hosts: readonly string[]): Promise<Renewal> {
    return Renewal.open({
      hosts,
      store: this.#store,
      key: `certificate ${this.#init.config.directory} ${hosts.join(' ')}`,
      now: this.#node.clock.system,
      order: (replaces, signal) => this.#order(hosts, replaces, signal),
      askWindow: async ({ identity }, signal) => {
        const id = renewalIdOf(identity.cert)
        return id === undefined ? undefined : (await this.#connect(signal)).renewalWindow(id)
      },
      onChange: this.#init.onChange,
    })
  }

  async #order(hosts: readonly string[], replaces: Certificate | undefined, signal: AbortSignal): Promise<Certificate> {
    const { email, profile, challenge } = this.#init.config
    const solverFor = (host: string): Solver =>
      host.startsWith('*') || (challenge === 'dns-01' && typeOf(host) === 'dns') ? this.#dns! : this.#handshake
    try {
      const client = await this.#connect(signal)
      await client.signIn(email)
      const certificate = await orderCertificate(client, { hosts, profile, replaces, solverFor })
      this.#count('issued')
      this.#log.info('a certificate was issued', { hosts, expires: new Date(certificate.notAfter).toISOString() })
      return certificate
    } catch (error) {
      signal.throwIfAborted()
      this.#count('failed')
      this.#log.warn('a certificate was not issued', { hosts, reason: messageOf(error) })
      throw error
    }
  }

  async #connect(signal: AbortSignal): Promise<AcmeClient> {
    return new AcmeClient(this.#init.config.directory, await this.#accountKey(), signal)
  }

  async #accountKey(): Promise<KeyObject> {
    const name = `account ${this.#init.config.directory}`
    const stored = await this.#store.get(name)
    if (stored !== undefined) return createPrivateKey(Buffer.from(stored))
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    await this.#store.put(name, Buffer.from(privateKey.export({ type: 'pkcs8', format: 'pem' })))
    return privateKey
  }
}

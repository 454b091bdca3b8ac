import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Identity } from '../../../base/http/certificate-files.ts'
import type { Scheduled } from '../../../base/host/task.ts'
import type { Authority } from './acme/authority.ts'
import type { Certificate, ManagedCertificate } from './certificate.ts'
import { portOf, type HttpsConfig } from './config.ts'
import { isAmong } from './hosts.ts'
import { OwnFiles } from './own-files.ts'
import type { Proof } from './types.ts'

/** All certificates of a node, whether they come from files or from an authority. */
export class CertificateStore {
  readonly all: ManagedCertificate[] = []
  /** The hosts of the public port. */
  readonly hosts: string[] = []
  /** What the public port shows to an authority that checks a host, by server name. */
  readonly proofs = new Map<string, Proof>()
  authority: Authority | undefined
  readonly #onChange: () => void
  #publicFiles: OwnFiles | undefined
  #host: Scheduled | undefined

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  async start(node: NodeContext, config: HttpsConfig, count: (result: string) => void): Promise<void> {
    this.#host = node
    if (config.url === undefined) return
    if (config.tls !== undefined) this.#publicFiles = await this.follow('https.tls', config.tls)
    if (config.acme.directory === undefined) return
    const { Authority } = await import('./acme/authority.ts')
    const acme = { ...config.acme, directory: config.acme.directory }
    this.authority = new Authority(node, {
      config: acme,
      port: portOf(config),
      proofs: this.proofs,
      onChange: this.#onChange,
      count,
    })
    await this.authority.start()
  }

  async stop(): Promise<void> {
    for (const kept of this.all) if (kept instanceof OwnFiles) kept.stop()
    await this.authority?.stop()
  }

  async follow(section: string, paths: Identity): Promise<OwnFiles> {
    const files = new OwnFiles(section, paths)
    this.all.push(files)
    await files.start(this.#onChange, this.#host)
    return files
  }

  /** Adds hosts of the public port. */
  async cover(hosts: readonly string[]): Promise<void> {
    this.hosts.push(...hosts)
    this.#publicFiles?.hosts.push(...hosts)
    this.all.push(...((await this.authority?.add(hosts)) ?? []))
    this.#onChange()
  }

  certificateFor(host: string): Certificate | undefined {
    return this.all.find(({ hosts }) => isAmong(host, hosts))?.certificate
  }
}

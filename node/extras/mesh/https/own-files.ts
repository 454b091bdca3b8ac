import { CertificateFiles, type Identity } from '../../../base/http/certificate-files.ts'
import type { Scheduled } from '../../../base/host/task.ts'
import { Certificate, type ManagedCertificate } from './certificate.ts'

/** A certificate that the operator renews. */
export class OwnFiles implements ManagedCertificate {
  readonly source = 'files'
  readonly name: string
  readonly hosts: string[] = []
  certificate: Certificate | undefined
  readonly #files: CertificateFiles
  readonly #paths: Identity

  constructor(section: string, paths: Identity) {
    this.name = section
    this.#paths = paths
    this.#files = new CertificateFiles(section, paths)
  }

  get problem(): ManagedCertificate['problem'] {
    const message = this.#files.problem
    return message === undefined ? undefined : { message, hint: `repair ${this.#paths.cert} and ${this.#paths.key}` }
  }

  async start(onChange: () => void, host?: Scheduled): Promise<void> {
    const use = (identity: Identity): void => {
      this.certificate = new Certificate(identity)
      onChange()
    }
    use(await this.#files.read())
    this.#files.watch(use, host)
  }

  stop(): void {
    this.#files.stop()
  }
}

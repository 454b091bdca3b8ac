import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Config } from '../../../base/config/schema.ts'
import type { HttpsConfig } from './config.ts'

const invalid = (message: string, hint: string): CodedError => new CodedError('E_CONFIG_INVALID', message, { hint })

/** Checks whether the keys fit together. @throws {CodedError} E_CONFIG_INVALID */
export function checkHttps(config: Config): void {
  const section = Reflect.get(config, 'https') as HttpsConfig | undefined
  if (section?.url === undefined) return
  const { url, tls, acme, api_host: apiHost } = section
  if (tls === undefined && acme.directory === undefined)
    throw invalid(
      'https.url needs a certificate',
      'set https.acme.directory to get one automatically, or https.tls to use your own',
    )
  if (tls !== undefined && acme.directory !== undefined)
    throw invalid('https.tls and https.acme.directory are both set', 'remove one of them from config.yaml')
  if (apiHost === new URL(url).hostname)
    throw invalid(
      'https.api_host is the host of https.url, where phones keep their keys',
      'give the API a name of its own',
    )
  if (apiHost !== undefined && !config.api.allow_hosts.includes(apiHost))
    throw invalid(`the API does not answer to ${apiHost}`, `add ${apiHost} to api.allow_hosts`)
  if (acme.directory !== undefined) checkAcme(acme)
}

function checkAcme({ agree_to_terms: agrees, challenge, dns_port: port, dns_hook: hook }: HttpsConfig['acme']): void {
  if (!agrees)
    throw invalid(
      'the certificate authority needs your agreement to its terms of service',
      `read them, and run ${kairos('config set https.acme.agree_to_terms true')}`,
    )
  if (port !== undefined && hook !== undefined)
    throw invalid('https.acme.dns_port and https.acme.dns_hook are both set', 'remove one of them from config.yaml')
  if (challenge === 'dns-01' && (port ?? hook) === undefined)
    throw invalid(
      'the challenge dns-01 needs a way to set DNS records',
      'set https.acme.dns_port or https.acme.dns_hook',
    )
}

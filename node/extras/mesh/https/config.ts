import { z } from 'zod'

const port = z.number().int().min(1).max(65_535).exactOptional()
const text = z.string().min(1).exactOptional()

/** Peers' answers are checked against this too, so it admits no character that a terminal or a page would interpret. */
export const originSchema = z
  .string()
  .max(270)
  .refine(
    (url) => /^https:\/\/([a-z0-9-]+(\.[a-z0-9-]+)*|\[[0-9a-f:.]+\])(:[1-9]\d*)?\/?$/i.test(url) && URL.canParse(url),
    'give https://HOST or https://HOST:PORT, where HOST is a name in ASCII or an IP address',
  )

export const serviceUrl = z
  .string()
  .refine((url) => /^(https:\/\/|http:\/\/127\.0\.0\.1:\d+\/)/.test(url) && URL.canParse(url), 'give an https address')
export const emailSchema = z.string().regex(/^[^\s@,]+@[^\s@,]+$/, 'give one email address')

const acme = z
  .strictObject({
    directory: serviceUrl
      .exactOptional()
      .describe('The ACME directory of the certificate authority. Without it, no authority is contacted.'),
    agree_to_terms: z.boolean().default(false).describe('You agree to the terms of service of that authority.'),
    email: emailSchema.exactOptional().describe('Where the authority can reach you.'),
    profile: text.describe('The authority’s kind of certificate. An IP address gets `shortlived` if that is offered.'),
    challenge: z
      .enum(['tls-alpn-01', 'dns-01'])
      .default('tls-alpn-01')
      .describe('How names are proved: on port 443, or by DNS. Wildcards always use DNS, and addresses never do.'),
    dns_port: port.describe('Port on which the node answers DNS challenges itself, usually 53.'),
    dns_host: text.describe('Address for that port; 0.0.0.0 by default, and :: adds IPv6.'),
    dns_hook: text.describe('A program that sets the records of DNS challenges at your provider.'),
  })
  .prefault({})
  .describe('Automatic certificates for the public port.')

export const section = z
  .strictObject({
    url: originSchema
      .exactOptional()
      .describe(
        'The address at which browsers reach this node, such as https://home.example.org. It opens the public port.',
      ),
    host: text.describe('Address that the public port listens on; all interfaces by default.'),
    port: port.describe('The public port, if a router forwards another port to it; that of `url` by default.'),
    upnp: z
      .boolean()
      .exactOptional()
      .describe('Ask the home router by UPnP to forward the port of `url` to this node.'),
    api_host: z
      .string()
      .regex(/^([a-z0-9-]+\.)*[a-z][a-z0-9-]*$/, 'give a host name in lower case, without a port')
      .exactOptional()
      .describe(
        'A second name, under which the public port serves the API and its page. List it in api.allow_hosts too.',
      ),
    tls: z
      .strictObject({
        cert: z.string().min(1).describe('PEM file with the certificate chain.'),
        key: z.string().min(1).describe('PEM file with the private key.'),
      })
      .exactOptional()
      .describe('A certificate of your own for the public port.'),
    acme,
  })
  .prefault({})
  .describe('HTTPS for phones, file links and browsers that join the mesh.')

export type HttpsConfig = z.output<typeof section>
export type AcmeConfig = HttpsConfig['acme'] & { directory: string }

export function portOf({ url, port: given }: HttpsConfig): number {
  return given ?? Number(new URL(url!).port || 443)
}

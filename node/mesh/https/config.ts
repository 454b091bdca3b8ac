import { z } from 'zod'

const port = z.number().int().min(1).max(65_535).exactOptional()

/** Peers' answers are checked against this too, so it admits no character that a terminal or a page would interpret. */
export const originSchema = z
  .string()
  .max(270)
  .refine(
    (text) =>
      /^https:\/\/([a-z0-9-]+(\.[a-z0-9-]+)*|\[[0-9a-f:.]+\])(:[1-9]\d*)?\/?$/i.test(text) && URL.canParse(text),
    'give https://HOST or https://HOST:PORT, where HOST is a name in ASCII or an IP address',
  )

export const section = z
  .strictObject({
    url: originSchema
      .exactOptional()
      .describe(
        'The address at which browsers reach this node, such as https://home.example.org. It opens the public port.',
      ),
    host: z
      .string()
      .min(1)
      .exactOptional()
      .describe('Address that the public port listens on; all interfaces by default.'),
    port: port.describe('The public port, if a router forwards another port to it; that of `url` by default.'),
    tls: z
      .strictObject({
        cert: z.string().min(1).describe('PEM file with the certificate chain.'),
        key: z.string().min(1).describe('PEM file with the private key.'),
      })
      .exactOptional()
      .describe('A certificate of your own for the public port.'),
  })
  .prefault({})
  .describe('HTTPS for phones, file links and browsers that join the mesh.')

export type HttpsConfig = z.output<typeof section>

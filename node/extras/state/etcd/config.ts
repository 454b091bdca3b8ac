import { z } from 'zod'

export const clientUrl = z
  .string()
  .max(300)
  .refine(
    (text) => /^https?:\/\/[a-z0-9.:[\]-]+$/i.test(text) && URL.canParse(text),
    'give a URL without a path, such as https://10.0.0.1:2379',
  )

export const section = z
  .strictObject({
    host: z.string().min(1).default('127.0.0.1').describe('Address of etcd.port; 0.0.0.0 for all interfaces.'),
    port: z
      .number()
      .int()
      .min(1)
      .max(65_535)
      .exactOptional()
      .describe('Port that serves only etcd’s protocol, with TLS from the cell’s own authority; disabled by default.'),
    announce: clientUrl
      .exactOptional()
      .describe('URL at which etcd’s clients reach this node; by default the address of etcd.port or of the API.'),
  })
  .prefault({})
  .describe('Access for etcd’s clients, such as Kubernetes and Patroni.')

export type EtcdConfig = z.output<typeof section>

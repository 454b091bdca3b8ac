import { z } from 'zod'

export const section = z
  .strictObject({
    host: z
      .string()
      .min(1)
      .default('127.0.0.1')
      .describe('Address of the monitoring listener; 0.0.0.0 for all interfaces.'),
    port: z
      .number()
      .int()
      .min(1)
      .max(65_535)
      .exactOptional()
      .describe('Port that serves /metrics, /readyz and /healthz without a token; disabled by default.'),
  })
  .prefault({})
  .describe('Health checks and metrics for monitoring systems.')

export type MonitoringConfig = z.output<typeof section>

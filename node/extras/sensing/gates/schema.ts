import { z } from 'zod'

export const gateSignal = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,63}$/, 'give the name of a signal that feeds the chain, or clocks')
  .describe('Run only while the latest epoch signs a lock of this signal, or of `clocks`')

import { z } from 'zod'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { tpmName } from '../../../base/tpm/names.ts'

export const section = z
  .strictObject({
    tpm: tpmName
      .exactOptional()
      .describe(`The TPM that answers ${kairos('attest')}; by default the one that seals the key.`),
    tsm: z
      .string()
      .min(1)
      .exactOptional()
      .describe('The entry of configfs-tsm that reports on a confidential machine.'),
  })
  .prefault({})
  .describe('How this node proves what its machine has booted.')

export type AttestConfig = z.output<typeof section>

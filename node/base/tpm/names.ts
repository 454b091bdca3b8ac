import { z } from 'zod'

export const DEFAULT_TPM = 'device:/dev/tpmrm0'

/** Other names of tpm2-tools would load a library or run a command, and this name is read from the disk. */
export const tpmName = z
  .string()
  .regex(/^(device:\/dev\/[\w-]+|swtpm:path=\/[^,\n]+|tabrmd)$/, `must be like ${DEFAULT_TPM} or swtpm:path=/SOCKET`)

/** The numbers of registers in the TPM's SHA-256 bank. */
export const pcrList = z.array(z.int().min(0).max(23)).min(1).max(24)

import { z } from 'zod'

/** With less free disk space, the node may soon be unable to write. */
export const LEAST_FREE_BYTES = 1_073_741_824

export const finding = z
  .object({
    check: z.string(),
    ok: z.boolean(),
    message: z.string(),
    remedy: z.string().exactOptional().describe('The remedy if `ok` is false; otherwise a suggested improvement'),
    isRisk: z.literal(true).exactOptional().describe('It says what would be lost if this machine died now'),
  })
  .meta({ id: 'Finding' })
/** The result of one check of `kairos doctor`. */
export type Finding = z.output<typeof finding>

export const good = (check: string, message: string): Finding => ({ check, ok: true, message })
export const warning = (check: string, message: string, remedy: string): Finding => ({
  check,
  ok: true,
  message,
  remedy,
})
export const bad = (check: string, message: string, remedy: string): Finding => ({ check, ok: false, message, remedy })
/** Marks a finding as an answer to the question what would be lost if this machine died now. */
export const asRisk = (one: Finding): Finding => ({ ...one, isRisk: true })

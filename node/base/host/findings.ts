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
    isAdvice: z.literal(true).exactOptional().describe('It is no problem, but says what would make the node safer'),
    tip: z.string().exactOptional().describe('The advice in a few words, if it is worth telling unasked'),
    isUnknown: z.literal(true).exactOptional().describe('This node cannot know the answer, so `ok` proves nothing'),
    about: z
      .object({
        kind: z.enum(['signal', 'channel']),
        name: z.string(),
        isOfCell: z.literal(true).exactOptional().describe('Every site of the signal finds the same'),
      })
      .exactOptional(),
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
/** A healthy node has these. @param tip - follows the words "To be safer:" */
export const advice = (check: string, message: string, remedy: string, tip?: string): Finding => ({
  ...warning(check, message, remedy),
  isAdvice: true,
  ...(tip !== undefined && { tip }),
})
export const asUnknown = (one: Finding): Finding => ({ ...one, isUnknown: true })
export const bad = (check: string, message: string, remedy: string): Finding => ({ check, ok: false, message, remedy })
/** Names the signal or the channel that a finding is about. */
export const withSubject = (one: Finding, about: NonNullable<Finding['about']>): Finding => ({ ...one, about })
/** Marks a finding as an answer to the question what would be lost if this machine died now. */
export const asRisk = (one: Finding): Finding => ({ ...one, isRisk: true })

import { z } from 'zod'
import {
  kairos,
  phrase,
  PLACES,
  PREMISES,
  RESTART,
  suggest,
  toAdvice,
  type Action,
  type Advice,
} from '../../../protocols/shared/advice.ts'

/** With less free disk space, the node may soon be unable to write. */
export const LEAST_FREE_BYTES = 1_073_741_824

export const SINCE_THE_START = 'This finding counts what has happened since the node started.'
export const AT_THE_SENSOR = 'The cause is at a sensor.'
export const REPORT_BUG = suggest`this is a bug: report it with ${kairos('doctor --bundle FILE', '')}; ${phrase('restarting the node', RESTART)} clears this finding`

export const commandShape = z.object({
  verb: z.string(),
  args: z
    .array(z.string())
    .describe('A word in capitals stands for a value that a person supplies, or that `from` prints'),
  on: z.enum(PLACES).describe('Where the command is typed'),
  names: z.array(z.string()).exactOptional().describe('The nodes or cells on which it is typed'),
})
const action = commandShape
  .extend({
    if: z.enum(PREMISES).exactOptional().describe('What a person must know to be true first'),
    from: commandShape.exactOptional(),
    needs: z.enum(['stop', 'restart', 'empty-directory']).exactOptional(),
    isMention: z
      .literal(true)
      .exactOptional()
      .describe('The advice only names this command, so a program must not run it'),
  })
  .meta({ id: 'Action' }) satisfies z.ZodType<Action>
export const actions = z.array(action).exactOptional().describe('The commands that the advice names, as alternatives')

export const finding = z
  .object({
    check: z.string(),
    ok: z.boolean(),
    message: z.string(),
    remedy: z.string().exactOptional().describe('The remedy if `ok` is false; otherwise a suggested improvement'),
    actions,
    isDiagnosed: z
      .literal(true)
      .exactOptional()
      .describe(`The remedy comes from the plan of ${kairos('recover')}, if it has one`),
    stays: z.string().exactOptional().describe('Why no command ends this warning'),
    isRisk: z.literal(true).exactOptional().describe('It says what would be lost if this machine died now'),
    isAdvice: z.literal(true).exactOptional().describe('It is no problem, but says what would make the node safer'),
    tip: z.string().exactOptional().describe('The advice in a few words, if it is worth telling unasked'),
    isUnknown: z.literal(true).exactOptional().describe('This node cannot know the answer, so `ok` proves nothing'),
    waitsFor: z
      .enum(['you', 'others'])
      .exactOptional()
      .describe('It is no problem, but a decision that people have to make'),
    about: z
      .object({
        kind: z.enum(['signal', 'channel', 'motion', 'request']),
        name: z.string(),
        isOfCell: z.literal(true).exactOptional().describe('Every site of the signal finds the same'),
      })
      .exactOptional(),
  })
  .meta({ id: 'Finding' })
/** The result of one check of `kairos doctor`. */
export type Finding = z.output<typeof finding>

export const good = (check: string, message: string): Finding => ({ check, ok: true, message })
export const warning = (check: string, message: string, remedy: string | Advice): Finding =>
  withRemedy(good(check, message), remedy)
/** A healthy node has these. @param tip - follows the words "To be safer:" */
export const advice = (check: string, message: string, remedy: string | Advice, tip?: string): Finding => ({
  ...warning(check, message, remedy),
  isAdvice: true,
  ...(tip !== undefined && { tip }),
})
/** A decision that this owner has to make. The remedy has the command that answers it. */
export const awaitingYou = (
  about: NonNullable<Finding['about']>,
  message: string,
  remedy: string | Advice,
): Finding => ({
  ...warning(about.kind, message, remedy),
  about,
  waitsFor: 'you',
})
export const awaitingOthers = (check: string, message: string, remedy: string | Advice): Finding => ({
  ...warning(check, message, remedy),
  waitsFor: 'others',
})
export const asUnknown = (one: Finding): Finding => ({ ...one, isUnknown: true })
export const bad = (check: string, message: string, remedy: string | Advice): Finding =>
  withRemedy({ check, ok: false, message }, remedy)
/** Marks a fact about an accident. Its own remedy is only first aid, for when the diagnosis has nothing to say. */
export const diagnosed = (one: Finding): Finding => ({ ...one, isDiagnosed: true })
/** @param stays - why no command ends the warning */
export const lasting = (one: Finding, stays: string): Finding => ({ ...one, stays })
/** Names what a finding is about. */
export const withSubject = (one: Finding, about: NonNullable<Finding['about']>): Finding => ({ ...one, about })
/** Marks a finding as an answer to the question what would be lost if this machine died now. */
export const asRisk = (one: Finding): Finding => ({ ...one, isRisk: true })

export function withRemedy(given: Finding, remedy: string | Advice): Finding {
  const { actions: _, ...one } = given
  const { text, actions: named } = toAdvice(remedy)
  return { ...one, remedy: text, ...(named.length > 0 && { actions: named }) }
}

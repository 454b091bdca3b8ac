import { z } from 'zod'
import { defineRoute } from '../../../../base/http/route.ts'

const id = z
  .string()
  .regex(/^[\w-]{16,64}$/)
  .describe('Random id of the session')

const part = z.number().min(-1).max(1)

export const person = z
  .strictObject({
    id,
    name: z.string().trim().min(1).max(40).describe('The name that the person chose'),
    glyph: z.string().min(1).max(200).describe('What is practised'),
    coherence: z.number().min(0).max(1).nullable().describe('|T|² with the pacer; null if there is no input'),
    breaths: z
      .number()
      .int()
      .min(0)
      .max(100_000)
      .describe('Number of detected breaths; the coherence is not meaningful below 18'),
    phasor: z
      .strictObject({ re: part, im: part, cycleS: z.number().positive().max(480) })
      .exactOptional()
      .describe('The mean phase of the last breaths against mesh time, and the length of a breath'),
  })
  .meta({ id: 'PractisingPerson' })
export type Person = z.output<typeof person>

export const showPractice = defineRoute({
  method: 'POST',
  path: '/api/v1/practice/show',
  policy: 'admin',
  isUnnoted: true,
  summary: 'Announces a practising person to the mesh for 15 seconds; nothing is stored.',
  params: person,
  answers: { document: z.object({ until: z.number().describe('Unix ms') }) },
})

export const hidePractice = defineRoute({
  method: 'POST',
  path: '/api/v1/practice/hide',
  policy: 'admin',
  isUnnoted: true,
  summary: 'Withdraws the announcement of a person.',
  params: z.strictObject({ id }),
  answers: { document: z.object({ hidden: z.boolean() }) },
})

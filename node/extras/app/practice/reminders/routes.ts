import { z } from 'zod'
import { ALL_RESOURCES } from '../../../../base/http/rights.ts'
import { defineRoute } from '../../../../base/http/route.ts'
import { cidPath, nothing } from '../../../../base/http/shapes.ts'
import { DAYS, zoneCalled } from './schedule.ts'

export const CALENDAR_TYPE = 'text/calendar'

const id = z.string().min(1).max(64).describe('The id of the reminder')
const days = z.array(z.enum(DAYS)).min(1).max(7)

const reminder = z
  .object({
    id,
    glyph: z.string().describe('The name of the glyph'),
    cid: z.string(),
    at: z.string(),
    days,
    zone: z.string(),
    channel: z.string().nullable(),
    next: z.string().describe('When it is due next, in ISO 8601'),
    problem: z.string().nullable().describe('Why the channel did not take the last message'),
  })
  .meta({ id: 'Reminder' })
export type Reminder = z.output<typeof reminder>

const reading = { method: 'GET', policy: 'read', action: 'practice.read' } as const
/** Other nodes of the cell can read the journal, so it does not say what a person practises, or when. */
const writing = { method: 'POST', policy: 'admin', action: 'practice.write', subject: [] } as const

export const listReminders = defineRoute({
  ...reading,
  path: '/api/v1/reminders',
  summary: 'Lists the practice reminders of this node, the next one first.',
  params: nothing,
  answers: { document: z.object({ reminders: z.array(reminder) }) },
})

export const exportReminders = defineRoute({
  ...reading,
  path: '/api/v1/reminders/calendar',
  summary: 'Returns the practice reminders, or one of them, as an iCalendar file.',
  params: z.strictObject({ id: id.exactOptional() }),
  answers: { bytes: [CALENDAR_TYPE] },
})

export const addReminder = defineRoute({
  ...writing,
  path: '/api/v1/reminders/add',
  takesNoPrefix: true,
  resources: ({ channel }) => [ALL_RESOURCES, ...(channel ? [{ action: 'notify', resource: channel }] : [])],
  summary: 'Sets a practice reminder on this node. It replaces one for the same glyph, time, days and zone.',
  params: z.strictObject({
    glyph: cidPath,
    at: z
      .string()
      .regex(/^([01]?\d|2[0-3]):[0-5]\d$/, 'must be a time of day from 00:00 to 23:59')
      .describe('The time of day, as HH:MM'),
    days: days.exactOptional().describe('The days of the week; the default is every day'),
    zone: z
      .string()
      .max(64)
      .refine((name) => zoneCalled(name) !== undefined, 'must be a time zone such as Europe/Berlin or UTC')
      .describe('The time zone, such as Europe/Berlin'),
    channel: z.string().min(1).max(64).exactOptional().describe('A channel that also gets the reminder'),
  }),
  answers: { document: reminder },
})

export const removeReminder = defineRoute({
  ...writing,
  path: '/api/v1/reminders/rm',
  summary: 'Removes a practice reminder.',
  params: z.strictObject({ id }),
  answers: { document: reminder },
})

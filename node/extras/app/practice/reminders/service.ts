import { command, kairos, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../../base/host/feature.ts'
import { good, warning, type Finding } from '../../../../base/host/findings.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../../../base/host/scheduler.ts'
import { text } from '../../../../base/http/answer.ts'
import type { ParamsOf } from '../../../../base/http/route.ts'
import { serve, type Call } from '../../../../base/http/serve.ts'
import { getGlyph } from '../../../../records/glyphs/index.ts'
import { channels } from '../../../ops/channels/index.ts'
import { ReminderStore } from './reminder-store.ts'
import { calendarOf } from './calendar.ts'
import { addReminder, CALENDAR_TYPE, exportReminders, listReminders, removeReminder, type Reminder } from './routes.ts'
import { DAYS, zoneCalled } from './schedule.ts'

/** The clock is looked at, because one long timer would be wrong after the machine has slept or its clock was set. */
const LOOK_MS = 5000

export function create(node: NodeContext): RunningFeature {
  const given = node.metrics.counter('kairos_practice_reminders_total', 'Practice reminders that fell due')
  const reminderStore = new ReminderStore({
    store: node.store('reminders'),
    now: node.clock.now,
    announce(due) {
      given.inc()
      node.events.publish('reminder', { ...due })
    },
    send: async (channel, { title, text }) => (await node.load(channels)).notify(channel, { title, text }),
  })
  const task = {
    name: 'practice reminders',
    everyMs: LOOK_MS,
    isPunctual: true,
    run: reminderStore.giveDue.bind(reminderStore),
  } as const
  let looking: ScheduledTasks | undefined
  const look = async (isWanted = reminderStore.size > 0): Promise<void> => {
    const running = looking
    looking = isWanted ? (running ?? node.scheduler.schedule([task])) : undefined
    if (!isWanted) await running?.stop()
  }
  return {
    start: () => reminderStore.open().then(() => look()),
    stop: () => look(false),
    handlers: [
      serve(listReminders, () => ({ reminders: reminderStore.list() })),
      serve(exportReminders, ({ params: { id } }) => {
        const chosen = id === undefined ? reminderStore.list() : [reminderStore.get(id)]
        if (chosen.length > 0) return text(calendarOf(chosen, node.clock.now()), `${CALENDAR_TYPE}; charset=utf-8`)
        throw new CodedError('E_NO_REMINDER', 'this node has no reminders', {
          hint: `set one with ${kairos('practice remind')}`,
        })
      }),
      serve(addReminder, async (call) => reminderStore.add(await wishOf(node, call), call.signal).finally(look)),
      serve(removeReminder, ({ params: { id }, signal }) => reminderStore.remove(id, signal).finally(look)),
    ],
    checks: () => Promise.all(reminderStore.list().map((reminder) => findingOf(node, reminder))),
  }
}

async function wishOf(node: NodeContext, { params, caller, signal }: Call<ParamsOf<typeof addReminder>>) {
  const { at, days = DAYS, zone, channel = null } = params
  const { document } = await node.api.call(getGlyph, { path: params.glyph }, { caller, signal })
  if (channel !== null && !(await node.load(channels)).has(channel))
    throw new CodedError('E_NO_CHANNEL', `there is no channel called ${channel} that takes messages`, {
      hint: `${kairos('channel ls')} lists the channels, and ${kairos('channel add')} adds one`,
    })
  const schedule = { at: at.padStart(5, '0'), days: DAYS.filter((day) => days.includes(day)), zone: zoneCalled(zone)! }
  return { glyph: document.glyph.name, cid: document.cid, ...schedule, channel }
}

async function findingOf(node: NodeContext, { id, channel, next, problem }: Reminder): Promise<Finding> {
  const check = `reminder ${id}`
  const isGone = channel !== null && !(await node.load(channels)).has(channel)
  if (!isGone && problem === null) return good(check, `is due at ${next}`)
  const remedy = suggest`check the channel with ${command('channel test', [channel!])}, or run ${command('practice rm', [id], { if: 'chosen' })}`
  return warning(check, problem ?? `its channel ${channel} was removed`, remedy)
}

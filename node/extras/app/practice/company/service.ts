import type { RunningFeature } from '../../../../base/host/feature.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { serve } from '../../../../base/http/serve.ts'
import { hidePractice, showPractice, type Person } from './routes.ts'

/** A page repeats its announcement every few seconds, so a person whose page is closed soon disappears. */
const SHOWN_MS = 15_000
/** The limit per node. Beyond it, the earliest person is dropped. */
const MAX_PEOPLE = 64

/** Tracks the people who practise here and agreed to be seen. They are kept only in memory, and only for seconds. */
export function create({ clock }: Pick<NodeContext, 'clock'>): RunningFeature {
  const people = new Map<string, { person: Person; until: number }>()
  const forgetGone = (): void => {
    for (const [id, { until }] of people) if (until <= clock.system()) people.delete(id)
  }
  return {
    handlers: [
      serve(showPractice, ({ params: person }) => {
        forgetGone()
        const [first] = people.keys()
        if (!people.has(person.id) && people.size >= MAX_PEOPLE) people.delete(first!)
        const until = clock.system() + SHOWN_MS
        people.set(person.id, { person, until })
        return { until }
      }),
      serve(hidePractice, ({ params: { id } }) => ({ hidden: people.delete(id) })),
    ],
    answers: {
      async *practice() {
        forgetGone()
        for (const { person } of people.values()) yield person
      },
    },
  }
}

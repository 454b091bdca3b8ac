import type { ReactiveControllerHost } from 'lit'
import type { SyncOverview, SyncRow } from '../../../../sensing/coherence/overview/schema.ts'
import type { SyncLanguage } from '../../../../sensing/coherence/overview/words.ts'
import type { showOverview } from '../../../../sensing/coherence/routes.ts'
import { get } from './api.ts'
import { decimal, rhythm } from './format.ts'
import { Live } from './live.ts'
import { t } from './words.ts'

/** The page's language, for the words that it shares with the command line. */
export const LANGUAGE: SyncLanguage = { t, decimal, rhythm }

/** Every room takes its verdicts about T_sync from this one document, so that no two rooms disagree. */
export function followSync(host: ReactiveControllerHost): Live<SyncOverview> {
  return new Live(host, (signal) => get<typeof showOverview>('/api/v1/coherence/overview', {}, signal), {
    kept: 'sync',
    on: ['clocks', 'epoch', 'coherence'],
    restMs: 1000,
    everyMs: 10_000,
  })
}

/** The class that colours a node's state. */
export function toneOf({ state }: Pick<SyncRow, 'state'>): 'good' | 'watch' | 'quiet' {
  return state === 'in-step' ? 'good' : state === 'out-of-step' || state === 'silent' ? 'watch' : 'quiet'
}

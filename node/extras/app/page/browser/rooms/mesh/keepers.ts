import { nothing, type ReactiveControllerHost, type TemplateResult } from 'lit'
import type { showHosting } from '../../../../../files/hosting/routes.ts'
import { get } from '../../api.ts'
import { count, list } from '../../format.ts'
import { Live } from '../../live.ts'
import { figure } from '../../sync-figures.ts'
import { t } from '../../words.ts'

/** @returns a function that gives the figure of the copies which other owners have not confirmed, while there are some */
export function followKeepers(
  host: ReactiveControllerHost,
  hasOthers: () => boolean,
): () => TemplateResult | typeof nothing {
  const hosts = new Live(
    host,
    async (signal) => (hasOthers() ? (await get<typeof showHosting>('/api/v1/hosting', {}, signal)).hosts : []),
    { isCostly: true, everyMs: 10_000 },
  )
  return () => {
    const late = hosts.value?.filter(({ held, copies }) => held < copies) ?? []
    const lacking = late.reduce((sum, { held, copies }) => sum + copies - held, 0)
    const cells = list(late.map(({ cell }) => cell))
    return lacking === 0 ? nothing : figure(t('Copies missing'), count(lacking), t('Not confirmed by {0}', cells))
  }
}

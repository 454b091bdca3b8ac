import { z } from 'zod'
// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import '../../features.ts'
import type { Feature } from '../../base/host/feature.ts'
import { version } from '../../base/host/version.ts'
import { describeApi } from '../../base/http/openapi.ts'
import { API_DOCUMENT, defineRoute, isRoute, type Route } from '../../base/http/route.ts'
import { nothing } from '../../base/http/shapes.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { allFeatures } from '../../base/host/catalog.ts'

const showApi = defineRoute({
  method: 'GET',
  path: API_DOCUMENT,
  policy: 'read',
  isOpenToTokens: true,
  summary: 'This description.',
  params: nothing,
  answers: { document: z.record(z.string(), z.unknown()) },
})

export async function routesOf({ routes }: Feature): Promise<Route[]> {
  return Object.values((await routes?.()) ?? {}).filter(isRoute)
}

/**
 * Loads the HTTP API: one route for every verb that asks a running node. Verbs that work on the files of a stopped node
 * (`init`, `genesis`, `join`, `config set`, `key`) have none.
 */
export async function loadRoutes(features: readonly Feature[] = allFeatures()): Promise<Route[]> {
  return [...(await Promise.all(features.map(routesOf))).flat(), showApi]
}

export const describeOwnApi: Handler = serve(showApi, async () => describeApi(await loadRoutes(), version().version))

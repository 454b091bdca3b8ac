import { loadRoutes } from '../../../node/app/start/api-document.ts'
import { allFeatures } from '../../../node/base/host/catalog.ts'

export const ROUTES = await loadRoutes()
/** The features that run on the fake node: those that start with every node, and two that need nothing more. */
export const FAKED_FEATURES = allFeatures().filter(
  ({ name, onDemand }) => !onDemand || name === 'glyphs' || name === 'practice',
)
export const CORE_ROUTES = await loadRoutes(FAKED_FEATURES)

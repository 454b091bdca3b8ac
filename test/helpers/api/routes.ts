import { FEATURES } from '../../../node/features.ts'
import { loadRoutes } from '../../../node/app/start/api-document.ts'

export const ROUTES = await loadRoutes()
/** The features that run on the fake node: those that start with every node, and two that need nothing more. */
export const FAKED_FEATURES = FEATURES.filter(
  ({ name, onDemand }) => !onDemand || ['glyphs', 'practice'].includes(name),
)
export const CORE_ROUTES = await loadRoutes(FAKED_FEATURES)

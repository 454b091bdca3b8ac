import { FEATURES } from '../../../node/features.ts'
import { loadRoutes } from '../../../node/app/start/api-document.ts'

export const ROUTES = await loadRoutes()
/** The routes of the features that every node loads when it starts. */
export const CORE_ROUTES = await loadRoutes(FEATURES.filter(({ onDemand }) => onDemand === undefined))

// What other features may import from this one.
export { runsAgents } from './config.ts'
export { Fetcher, type Fetched, headerPairs, HOP_HEADERS } from './fetch.ts'
export type { Skills } from './ports.ts'
export { createSkills, skillsOf } from './skills.ts'

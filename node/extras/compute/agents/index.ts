// What other features may import from this one.
export { runsAgents } from './config.ts'
export { decoded } from './decode.ts'
export { Fetcher, headerPairs, HOP_HEADERS } from './fetch.ts'
export type { Skills } from './ports.ts'
export { createSkills, skillsOf } from './skills.ts'

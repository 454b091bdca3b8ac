export { INCLUSION, type InclusionRequest } from './exchange.ts'
export { summaryTopics } from './topics.ts'

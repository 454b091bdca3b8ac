export { askJobs, JOBS_PROTOCOL, jobsCodecs, serveJobs, type JobsAnswer, type JobsRequest } from './exchange.ts'
export { commitmentOf, faultOfVote, SALT_BYTES, signVote, type Vote } from './votes.ts'

import { availableParallelism, totalmem } from 'node:os'

const BYTES_PER_JOB = 2 ** 31
/** The workers divide a fixed range of ports between them. */
const MAX_JOBS = 16

/** How many test files run at a time: one more than the cores, because nodes also wait for each other. */
export const JOBS = Math.min(availableParallelism() + 1, Math.max(2, Math.round(totalmem() / BYTES_PER_JOB)), MAX_JOBS)

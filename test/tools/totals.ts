import { addCounts, ensureFailure, printCounts, readCounts } from './runner/counts.ts'

// Ends the log of `.ci/run` with the sum of all its test runs. The argument names the step that failed, if one did.
const failedStep = process.argv[2]
const counts = addCounts(readCounts(process.env['TEST_TOTALS']!))
printCounts(failedStep ? ensureFailure(counts, failedStep) : counts)

const { appendFileSync } = require('node:fs')
const { relative } = require('node:path')
const { reporters } = require('mocha')
const { recordPassedFiles } = require('./runner/passed-files.cjs')

const SLOW_MS = 500

/** Names a failed test and its error in one line, so that the end of a log is enough to find it. */
function lineOf(test) {
  const cause = String(test.err?.message ?? '').split('\n')[0]
  return `FAILED ${relative('.', test.file ?? '.')}: ${test.title.slice(0, 100)}: ${cause.slice(0, 200)}`
}

/** mocha's own report, and one plain closing line that any reader of logs understands. */
module.exports = class Reporter extends reporters.Spec {
  /** The time that the tests and hooks of each file took. */
  durationsMs = {}
  /** The tests that took too long for the tier `quick`. */
  slow = []

  constructor(runner, options) {
    super(runner, options)
    const count = ({ file, duration = 0 }) => {
      if (!file) return
      const name = relative('.', file)
      this.durationsMs[name] = (this.durationsMs[name] ?? 0) + duration
    }
    runner.on('test end', count).on('hook end', count)
    const noteSlow = ({ file = '.', title, duration: ms }) => {
      if (ms > SLOW_MS) this.slow.push({ name: `${relative('.', file)}: ${title.slice(0, 100)}`, ms })
    }
    if (process.env.TEST_SAMPLE === 'true') runner.on('test end', noteSlow)
    if (process.env.TEST_PASSED) recordPassedFiles(runner, process.env.TEST_PASSED)
  }

  epilogue() {
    super.epilogue()
    const { passes, failures, pending } = this.stats
    const { TEST_COUNTS: file } = process.env
    const { durationsMs, slow } = this
    const counts = { passes, failures, pending, failed: this.failures.map(lineOf), durationsMs, slow }
    // One of several runs, whose line comes after the last of them.
    if (file !== undefined) return appendFileSync(file, `${JSON.stringify(counts)}\n`)
    const skipped = pending === 0 ? '' : `, ${pending} skipped`
    process.stdout.write(`${passes} passed, ${failures} failed${skipped}\n`)
  }
}

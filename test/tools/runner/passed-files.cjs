const { appendFileSync } = require('node:fs')
const { relative, sep } = require('node:path')

/** Appends each test file to `list` as soon as all its tests and hooks have passed. */
exports.recordPassedFiles = function (runner, list) {
  const spoiled = new Set()
  let current
  const finish = () => {
    // An aborted run ends its suites without running their remaining tests.
    if (current && !spoiled.has(current) && !runner._abort)
      appendFileSync(list, `${relative('.', current).replaceAll(sep, '/')}\n`)
    current = undefined
  }
  const enter = ({ file, parent }) => {
    // Tests and hooks outside any `describe` do not run together with the rest of their file.
    if (!file || file === current || parent?.root) return
    finish()
    current = file
  }
  const spoil = (test) => {
    enter(test)
    spoiled.add(test.file).add(current)
  }
  runner.on('test', enter).on('hook', enter).on('fail', spoil).on('pending', spoil)
  // In a parallel run, each file has a root suite of its own.
  runner.on('suite end', ({ root }) => root && finish())
}

// Shifts the date of this process by the days that a file gives for it (calendar.ts). The machine's clock is not touched.
const { readFileSync } = require('node:fs')

const Real = Date
let shiftMs = 0

function read() {
  const { today, errors } = JSON.parse(readFileSync(process.env.CALENDAR_FILE, 'utf8'))
  shiftMs = Math.round((today + (errors[process.env.CALENDAR_NAME] ?? 0)) * 86_400_000)
}

read()
setInterval(read, 100).unref()
const now = () => Real.now() + shiftMs
globalThis.Date = new Proxy(Real, {
  construct: (target, given, kind) => Reflect.construct(target, given.length > 0 ? given : [now()], kind),
  get: (target, key) => (key === 'now' ? now : target[key]),
})

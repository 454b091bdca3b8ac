import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

let source: string | undefined

/** The part of the runtime that holds the classes of `web-streams-polyfill`. */
export function polyfill(): string {
  const read = (): string => readFileSync(createRequire(import.meta.url).resolve('web-streams-polyfill'), 'utf8')
  return (source ??= `() => { const exports = {}, module = { exports };\n${read()}\nreturn exports }`)
}

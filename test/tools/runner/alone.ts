import { globSync } from 'node:fs'
import { sep } from 'node:path'
import { Extras } from './extras.ts'

let extras: Extras | undefined

export function listNeededExtras(file: string): string[] {
  extras ??= new Extras(
    '.',
    globSync(['{node,test,docs}/**/*.*', 'README.md']).map((path) => path.replaceAll(sep, '/')),
  )
  return extras.neededBy([file])
}

/** Tells whether a file is a test of the tier `quick` that needs no extra. */
export function isCoreTest(file: string): boolean {
  return /^test\/(?:unit|property)\/(?!extras\/)/.test(file) && listNeededExtras(file).length === 0
}

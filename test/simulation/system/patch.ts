/** Tools for replacing parts of Node. */
import { constants } from 'node:os'
import { getSystemErrorMessage } from 'node:util'
import { unsimulated } from './kernel.ts'

export type AnyFunction = (...args: any[]) => any

/** Replaces a function of a module or of another single object. */
export function wrap(target: any, name: string, around: (real: AnyFunction, args: any[]) => unknown): void {
  const real = target[name].bind(target)
  replace(target, { [name]: (...args: unknown[]) => around(real, args) })
}

/** Like `Object.assign`, but it copies getters as getters, and also replaces properties that cannot be assigned. */
export function replace<Target extends object>(target: Target, properties: object): Target {
  return Object.defineProperties(target, Object.getOwnPropertyDescriptors(properties))
}

/** Makes each of these functions or constructors fail the run. */
export function forbid(target: object, prefix: string, names: string[]): void {
  for (const name of names)
    replace(target, {
      [name]: function forbidden() {
        unsimulated(`${prefix}.${name}`)
      },
    })
}

export type ErrorCode = keyof typeof constants.errno

/** An error with the fields and the text that Node gives to a failed system call. */
export function systemError(code: ErrorCode, syscall: string, path?: string): NodeJS.ErrnoException {
  const errno = -constants.errno[code]
  const message = `${code}: ${getSystemErrorMessage(errno)}, ${syscall}${path === undefined ? '' : ` '${path}'`}`
  return Object.assign(new Error(message), { errno, code, syscall }, path === undefined ? {} : { path })
}

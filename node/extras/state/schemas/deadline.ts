import { createContext, Script } from 'node:vm'
import { CodedError } from '../../../../protocols/shared/errors.ts'

const context = createContext({ work: undefined })
const script = new Script('work()')

/**
 * Runs synchronous work, and interrupts it when its time is over. The interruption skips `finally` blocks, so the caller
 * must discard whatever the work was changing.
 *
 * @throws {CodedError} E_SCHEMA_COSTLY
 */
export function withDeadline<T>(what: string, timeoutMs: number, work: () => T): T {
  context['work'] = work
  try {
    return script.runInContext(context, { timeout: timeoutMs }) as T
  } catch (error) {
    if ((error as { code?: string }).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error
    throw tooCostly(`${what} took longer than ${timeoutMs} ms`)
  } finally {
    context['work'] = undefined
  }
}

export function tooCostly(message: string): CodedError {
  return new CodedError('E_SCHEMA_COSTLY', message, { hint: 'simplify the schema, or send smaller values' })
}

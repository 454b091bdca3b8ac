import { setImmediate as nextTurn } from 'node:timers/promises'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Zone } from '../../../../base/host/time-zone.ts'
import type { ParamsOf } from '../../../../base/http/route.ts'
import { expiredText, partial, select, selectWhole, type Reader } from '../past/select.ts'
import type { exportReadings } from '../read-routes.ts'
import { fileOf } from './file.ts'
import { findLockedSpans, keepWithin } from './locked.ts'
import { stepsOf } from './rows.ts'
import { expiredIn, withSums } from './sums.ts'

/** Checks that a span is complete before the first byte of its file is written. */
export async function exportOf(reader: Reader, params: ParamsOf<typeof exportReadings>) {
  const { stepS, zone, from, format, onlyLocked } = params
  if (zone !== undefined && stepS === undefined)
    throw new CodedError('E_INVALID_INPUT', 'a zone applies only to steps; times are written in UTC', {
      hint: 'give --step, such as --step 1d',
    })
  const stepOf = stepS === undefined ? undefined : stepsOf(stepS, zone === undefined ? undefined : new Zone(zone))
  const { sites, missing, span, isWanted } = await (stepOf === undefined || onlyLocked ? selectWhole : select)(
    reader,
    params,
  )
  const locked = onlyLocked ? await findLockedSpans(reader, params, sites) : undefined
  missing.push(...(locked?.missing.filter((one) => !missing.includes(one)) ?? []))
  // The sums of expired readings do not say when there was a lock.
  const how = stepOf && !locked && { span, isWanted, stepOf, nowMs: reader.node.clock.now() }
  const written = []
  const leftOut: string[] = []
  for (const site of sites) {
    const { months = [], lastUnfitUs } = how ? await expiredIn(reader, site, how) : {}
    if (lastUnfitUs !== undefined)
      leftOut.push(`${expiredText(site.name, lastUnfitUs)}, and steps that do not align with their sums are left out`)
    const read = () => reader.store.read(site, span, reader.signal, { isWanted })
    const runs = how
      ? withSums(reader, site, months, how)
      : locked
        ? keepWithin(read(), locked.spans.get(site.peerId) ?? [])
        : read()
    written.push({ name: site.name, runs: inTurns(runs, reader.signal) })
  }
  if (missing.length + (from === undefined ? 0 : leftOut.length) > 0 && params.partial !== true)
    throw partial([...missing, ...leftOut], 'give --partial to export what there is, or choose another span or site')
  if (leftOut.length > 0 && params.strict === true)
    throw new CodedError('E_READINGS_EXPIRED', leftOut.slice(0, 3).join('; '))
  return fileOf(written, format, { stepOf, hasSeries: sites.some(({ root }) => root.v > 1) })
}

/** Cached segments would otherwise keep the node from all other work. */
export async function* inTurns<Run>(runs: AsyncIterable<Run>, signal: AbortSignal): AsyncGenerator<Run> {
  for await (const run of runs) {
    yield run
    await nextTurn(undefined, { signal })
  }
}

import { setTimeout as delay } from 'node:timers/promises'
import type { Alert } from '../../node/extras/ops/watch/routes.ts'
import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import { documentAt } from './client.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './say.ts'

const SIGNAL = 'ram'
const ALERT = `stalled/${SIGNAL}`
const FIRST_READINGS = 4
/** The alert is left firing for this many seconds, so that there is time to see it. */
const SHOWN_S = 20

/**
 * Shows one real alert. A sensor reports this process's memory, falls silent until the cell has noticed, and comes
 * back. It never rejects, because the mesh works without the alert.
 */
export async function raiseAlert(
  { path }: PlacedNode,
  tell: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const push = () => documentAt(path, `signals/${SIGNAL}/readings`, { values: [process.memoryUsage.rss() / 2 ** 20] })
  const firing = async (): Promise<Alert | undefined> =>
    (await documentAt<{ alerts: Alert[] }>(path, 'alerts'))?.alerts.find(
      ({ id, state }) => id === ALERT && state === 'firing',
    )
  const wait = (seconds: number) => delay(1000 * seconds, undefined, { signal })
  try {
    // A mesh that was stopped half-way still has the signal.
    await kairos(path, ['signal', 'rm', SIGNAL], signal).catch(() => undefined)
    await kairos(path, ['signal', 'add', SIGNAL, '--push', '--level'], signal)
    for (let count = 0; count < FIRST_READINGS; count++) await push().then(() => wait(1))
    let alert: Alert | undefined
    while ((alert = await firing()) === undefined) await wait(2)
    tell(`Alert: ${alert.text}, on purpose. See kairos alerts.`)
    await wait(SHOWN_S)
    do await push().then(() => wait(1))
    while ((await firing()) !== undefined)
    tell(`The alert about ${SIGNAL} has ended. See kairos alert history.`)
    await kairos(path, ['signal', 'rm', SIGNAL], signal)
  } catch (error) {
    if (!signal.aborted) say(`the example of an alert failed: ${messageOf(error)}`)
  }
}

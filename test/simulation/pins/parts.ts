import type { PinsetIndex } from '../../../node/files/pins/pinset-index.ts'
import type { Reconciler } from '../../../node/files/pins/reconciler.ts'
import type { Observer } from '../../../node/files/pins/status.ts'
import type { Repairer } from '../../../node/files/pins/repairer.ts'
import type { Tracker } from '../../../node/files/pins/tracker/index.ts'

/** What of the product runs in one process. */
export interface Parts {
  readonly pinsetIndex: PinsetIndex
  readonly tracker: Tracker
  readonly observer: Observer
  readonly reconciler: Reconciler
  readonly repairer: Repairer
  readonly stopping: AbortController
}

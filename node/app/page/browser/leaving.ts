import type { LitElement } from 'lit'

/** Whether something exists only in this page now. */
type Guard = () => boolean

const guards = new Set<Guard>()

/** Makes the browser ask before the page is closed or reloaded, while there is something to lose. */
export function guardPage(wouldLose: Guard): void {
  guards.add(wouldLose)
}

/** The same for what an element holds. */
export function guard(host: LitElement, wouldLose: Guard): void {
  host.addController({ hostConnected: () => guards.add(wouldLose), hostDisconnected: () => guards.delete(wouldLose) })
}

addEventListener('beforeunload', (event) => {
  if (![...guards].some((wouldLose) => wouldLose())) return
  event.preventDefault()
  // Chrome before 119 asks only if this is set.
  event.returnValue = true
})

import type { LitElement } from 'lit'

/** Whether something exists only in this page now. */
type Guard = () => boolean

const guards = new Set<Guard>()
const ofHosts = new WeakMap<LitElement, Guard[]>()

/** Makes the browser ask before the page is closed or reloaded, while there is something to lose. */
export function guardPage(wouldLose: Guard): void {
  guards.add(wouldLose)
}

/** The same for what an element holds. */
export function guard(host: LitElement, wouldLose: Guard): void {
  ofHosts.set(host, [...(ofHosts.get(host) ?? []), wouldLose])
  host.addController({ hostConnected: () => guards.add(wouldLose), hostDisconnected: () => guards.delete(wouldLose) })
}

export const holdsSomething = (host: LitElement): boolean => ofHosts.get(host)?.some((one) => one()) === true

// The browser would open a dropped file in place of the page. Rooms that take files have handled the event, or do so next.
for (const type of ['dragover', 'drop'] as const)
  addEventListener(type, (event) => {
    const { dataTransfer, defaultPrevented, target } = event
    if (defaultPrevented || !dataTransfer?.types.includes('Files') || (target as HTMLInputElement).files) return
    event.preventDefault()
    dataTransfer.dropEffect = 'none'
  })

addEventListener('beforeunload', (event) => {
  if (![...guards].some((wouldLose) => wouldLose())) return
  event.preventDefault()
  // Chrome before 119 asks only if this is set.
  event.returnValue = true
})

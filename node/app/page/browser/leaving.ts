import type { LitElement } from 'lit'

/** Says in a sentence what exists only in this page now. `true` is enough where only the browser will ask. */
type Loss = () => string | boolean | undefined

const guards = new Map<Loss, Element | undefined>()

/** Makes the browser ask before the page is closed or reloaded, while `loss` names something. */
export function guardPage(loss: Loss): void {
  guards.set(loss, undefined)
}

/** The same for what an element holds. If it is part of a room, leaving the room asks too. */
export function guard(host: LitElement, loss: Loss): void {
  host.addController({ hostConnected: () => guards.set(loss, host), hostDisconnected: () => guards.delete(loss) })
}

/** What would be lost with this element. */
export function lossWithin(room: Element | undefined): string | undefined {
  return [...guards]
    .map(([loss, host]) => host !== undefined && room?.contains(host) && loss())
    .find((loss) => typeof loss === 'string')
}

addEventListener('beforeunload', (event) => {
  if (![...guards.keys()].some((loss) => loss())) return
  event.preventDefault()
  // Chrome before 119 asks only if this is set.
  event.returnValue = true
})

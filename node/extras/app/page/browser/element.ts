import { LitElement } from 'lit'
// The first room and many others need these. Imported here, they share one file of the build, which compresses better.
import './format.ts'
import './icons.ts'
import './live.ts'
import './sync.ts'
import './save.ts'
import './table.ts'

/** An element without a shadow root, because one style sheet serves the whole page. */
export class PageElement extends LitElement {
  override createRenderRoot(): this {
    return this
  }
}

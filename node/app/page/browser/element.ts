import { LitElement } from 'lit'

/** An element without a shadow root, because one style sheet serves the whole page. */
export class PageElement extends LitElement {
  override createRenderRoot(): this {
    return this
  }
}

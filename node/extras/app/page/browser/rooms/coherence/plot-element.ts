import type uPlot from 'uplot'
import { PageElement } from '../../element.ts'

const scheme = matchMedia('(prefers-color-scheme: dark)')

/** An element with a plot on a canvas, which must follow the element's size and the colour scheme. */
export abstract class PlotElement extends PageElement {
  protected plot: uPlot | undefined
  readonly #resized = new ResizeObserver(() => this.fit())
  readonly #redraw = (): void => this.draw()

  protected abstract draw(): void

  protected fit(): void {
    this.draw()
  }

  override connectedCallback(): void {
    super.connectedCallback()
    this.#resized.observe(this)
    scheme.addEventListener('change', this.#redraw)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#resized.disconnect()
    scheme.removeEventListener('change', this.#redraw)
    this.plot?.destroy()
    this.plot = undefined
  }
}

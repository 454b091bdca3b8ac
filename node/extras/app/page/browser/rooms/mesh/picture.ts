import { nothing, svg, html, type TemplateResult } from 'lit'
import type { CellRow } from '../../../../../../sensing/coherence/schemas.ts'
import { plural } from '../../format.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'
import { Hands, type Hand } from './hands.ts'
import { layoutOf, type Group, type Place } from './layout.ts'
import { sumOf, type MeshNode } from './overview.ts'

/** With more nodes than this, each operator is drawn as one node. */
const MAX_NODES = 150
/** The length of the hand of a steady signal, in node radii. */
const LONGEST_HAND = 0.82

const scheme = matchMedia('(prefers-color-scheme: dark)')

/** The mesh: operators as rings around their nodes, lines where this node is connected, a hand for each signal. */
class MeshPicture extends PageElement {
  static override properties = {
    nodes: { attribute: false },
    sizes: { attribute: false },
    summaries: { attribute: false },
  }
  declare nodes: readonly MeshNode[]
  /** The number of nodes in each cell, of which `nodes` may have only some. */
  declare sizes: Map<string, number>
  declare summaries: readonly CellRow[] | undefined
  #frame = 0
  /** The signals that are shown, with their places in the picture. */
  #signals: Signal[] = []
  #box = { x: 0, y: 0, width: 1, height: 1 }
  #drawn: Hand[] = []
  readonly #hands = new Hands()

  override connectedCallback(): void {
    super.connectedCallback()
    this.#frame = requestAnimationFrame(this.#turn)
    scheme.addEventListener('change', this.#colour)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    cancelAnimationFrame(this.#frame)
    scheme.removeEventListener('change', this.#colour)
  }

  readonly #turn = (): void => {
    const canvas = this.querySelector('canvas')
    if (canvas !== null) this.#hands.draw(canvas, this.#drawn, this.#box)
    this.#frame = requestAnimationFrame(this.#turn)
  }

  override updated(): void {
    this.#colour()
  }

  /** Style sheets do not apply to a canvas, so the colours are read from lines that are never drawn. */
  readonly #colour = (): void => {
    const colours = STATES.map((state) => getComputedStyle(this.querySelector(`.hand.${state}`)!).stroke)
    this.#drawn = this.#signals.map(({ state, ...hand }) => ({ ...hand, colour: colours[STATES.indexOf(state)]! }))
  }

  override render(): TemplateResult {
    const total = sumOf(this.sizes)
    const { groups, box } = layoutOf(total > MAX_NODES ? operatorsOf(this) : this.nodes)
    const self = groups.flatMap(({ x, y, nodes }) => nodes.map((one) => ({ ...one, x: one.x + x, y: one.y + y })))
    this.#signals = self.flatMap(signalOf)
    this.#box = { x: box.x - 0.1, y: box.y - 1, width: box.width + 0.2, height: box.height + 1.1 }
    const { x, y, width, height } = this.#box
    const here = self.find(({ node }) => node.isSelf)
    const linked = self.filter(({ node }) => node.isConnected && !node.isSelf)
    const who = plural(total, t('node'), t('nodes'))
    const label = t('{0}; the table below has the same data', t('{0} of {1}', who, operatorsIn(groups.length)))
    return html`<svg viewBox="${x} ${y} ${width} ${height}" role="img" aria-label=${label}>
        <defs>${STATES.map((state) => svg`<line class="hand ${state}" />`)}</defs>
        ${groups.map(({ x, y, radius }) => svg`<circle class="operator" cx=${x} cy=${y} r=${radius} />`)}
        ${here === undefined ? nothing : linked.map((peer) => link(here, peer))} ${groups.map(groupPicture)}
      </svg>
      <canvas aria-hidden="true"></canvas>`
  }
}

const operatorsIn = (count: number): string => plural(count, t('operator'), t('operators'))

function link(from: Place, { x, y, node }: Place & { node: MeshNode }): TemplateResult {
  const dashes = node.link === 'relayed' ? '0.3 0.2' : nothing
  return svg`<line class="link-line" x1=${from.x} y1=${from.y} x2=${x} y2=${y} stroke-dasharray=${dashes} />`
}

function groupPicture({ x, y, radius, cell, nodes }: Group<MeshNode>): TemplateResult {
  return svg`<g transform="translate(${x} ${y})">
    <text class="operator-name" y=${-radius - 0.25}>${cell}</text>
    ${nodes.map(nodePicture)}
  </g>`
}

function nodePicture({ x, y, node }: Place & { node: MeshNode }): TemplateResult {
  const { name, role, isConnected, isHeard, isSelf } = node
  return svg`<g class="node ${isConnected || isHeard ? '' : 'away'} ${role} ${isSelf ? 'self' : ''}" transform="translate(${x} ${y})">
    <title>${name}</title>
    <circle r="1" />
    <text y="1.62">${short(name)}</text>
  </g>`
}

const STATES = ['open', 'steady', 'apart'] as const
type Signal = Omit<Hand, 'colour'> & { state: (typeof STATES)[number] }

function signalOf({ x, y, node }: Place & { node: MeshNode }): Signal[] {
  const { peerId, t, isConnected, isHeard } = node
  if (t === null || !(isConnected || isHeard)) return []
  const length = Math.hypot(...t) * LONGEST_HAND
  const state = node.state === 'out-of-step' ? 'apart' : node.state === 'in-step' ? 'steady' : 'open'
  return [{ peerId, x, y, length, state, angle: Math.atan2(t[1], t[0]) }]
}

const short = (name: string): string => (name.length > 12 ? `${name.slice(0, 11)}…` : name)

/** Merges each operator's nodes into one, with the mean of their signals. */
function operatorsOf({ nodes, sizes, summaries }: MeshPicture): MeshNode[] {
  return [...Map.groupBy(nodes, ({ cell }) => cell)].map(([cell, members]) => {
    const heard = members.flatMap(({ t }) => (t === null ? [] : [t]))
    const mean = (part: 0 | 1) => heard.reduce((sum, t) => sum + t[part], 0) / Math.max(1, heard.length)
    const summary = summaries?.find((one) => one.cell === cell)
    const common = summary?.t ?? ([mean(0), mean(1)] as const)
    return {
      ...(members.find(({ isSelf }) => isSelf) ?? members.find(({ isConnected }) => isConnected) ?? members[0]!),
      name: plural(sizes.get(cell) ?? members.length, t('node'), t('nodes')),
      cell,
      isHeard: summary !== undefined,
      t: heard.length === 0 && !summary ? null : common,
    }
  })
}

customElements.define('mesh-picture', MeshPicture)

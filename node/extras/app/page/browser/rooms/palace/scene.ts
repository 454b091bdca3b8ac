/** Draws a chamber, and only when asked to. No other module imports `three`, so it loads only with the picture. */
import {
  BoxGeometry,
  BufferAttribute,
  Color,
  ConeGeometry,
  CylinderGeometry,
  DirectionalLight,
  ExtrudeGeometry,
  Group,
  HemisphereLight,
  InstancedMesh,
  MeshBasicMaterial,
  MeshLambertMaterial,
  Object3D,
  OrthographicCamera,
  Path,
  Raycaster,
  Scene,
  Shape as Outline,
  SphereGeometry,
  TorusGeometry,
  Vector2,
  Vector3,
  WebGLRenderer,
  type BufferGeometry,
} from 'three'
import type { Chamber, PalaceItem } from './chamber.ts'
import { LAMP, LIGHT, mixed, modelOf, moved, PLOT, reachOf, settingOf, type Part, type Shape } from './models.ts'

/** From where the viewer looks: the turn about the vertical, the magnification, and the shift as a share of the whole. */
export interface Viewpoint {
  turn: number
  zoom: number
  x: number
  y: number
}

/** The parts that one call draws. */
interface Batch {
  shape: Shape
  material: 'plain' | 'lit' | 'lamp' | 'beam'
  parts: Part[]
  owners: (PalaceItem | undefined)[]
}

const ELEVATION = 0.68
const DISTANCE = 300
const DIMMED = 0x8f8c9c

function extruded(draw: (outline: Outline) => Path): BufferGeometry {
  const outline = new Outline()
  draw(outline)
  return new ExtrudeGeometry(outline, { depth: 1, bevelEnabled: false, curveSegments: 8 }).translate(0, 0, -0.5)
}

/** A column of light that fades towards its top. */
function beam(): BufferGeometry {
  const geometry = new CylinderGeometry(0.5, 0.5, 1, 24, 4, true).translate(0, 0.5, 0)
  const points = geometry.getAttribute('position')
  const colours = Array.from({ length: points.count }, (_, at) => [1, 1, 1, 0.5 * (1 - points.getY(at)) ** 2])
  return geometry.setAttribute('color', new BufferAttribute(new Float32Array(colours.flat()), 4))
}

/** Each solid fills a unit cube that stands on the origin. */
function solids(): Record<Shape, BufferGeometry> {
  const spire = new ConeGeometry(Math.SQRT1_2, 1, 4)
    .rotateY(Math.PI / 4)
    .translate(0, 0.5, 0)
    .toNonIndexed()
  spire.computeVertexNormals()
  return {
    box: new BoxGeometry().translate(0, 0.5, 0),
    drum: new CylinderGeometry(0.5, 0.5, 1, 24).translate(0, 0.5, 0),
    ball: new SphereGeometry(0.5, 14, 10).translate(0, 0.5, 0),
    dome: new SphereGeometry(0.5, 20, 6, 0, 2 * Math.PI, 0, Math.PI / 2).scale(1, 2, 1),
    ring: new TorusGeometry(0.45, 0.05, 6, 28).translate(0, 0.5, 0),
    spire,
    beam: beam(),
    gable: extruded((line) => line.moveTo(-0.5, 0).lineTo(0.5, 0).lineTo(0, 1)),
    door: extruded((line) => line.moveTo(-0.5, 0).lineTo(0.5, 0).absellipse(0, 0.7, 0.5, 0.3, 0, Math.PI)),
    arch: extruded((line) => {
      line.moveTo(-0.5, 1).lineTo(-0.5, 0).lineTo(-0.34, 0).absellipse(0, 0.62, 0.34, 0.19, Math.PI, 0, true)
      return line.lineTo(0.34, 0).lineTo(0.5, 0).lineTo(0.5, 1)
    }),
  }
}

export class PalaceScene {
  readonly #renderer: WebGLRenderer
  readonly #camera = new OrthographicCamera(-1, 1, 1, -1, 1, 2 * DISTANCE)
  readonly #sky = new HemisphereLight()
  readonly #sun = new DirectionalLight()
  readonly #built = new Group()
  readonly #scene = new Scene().add(this.#sky, this.#sun, this.#built)
  readonly #solids = solids()
  readonly #materials = {
    plain: new MeshLambertMaterial(),
    lit: new MeshLambertMaterial({ emissive: 0x5c4322 }),
    lamp: new MeshBasicMaterial(),
    beam: new MeshBasicMaterial({ vertexColors: true, transparent: true, depthWrite: false }),
  }
  /** The thing that each instance of a mesh belongs to. */
  readonly #owners = new Map<Object3D, (PalaceItem | undefined)[]>()
  #half = { x: 1, z: 1 }

  constructor(canvas: HTMLCanvasElement, context: WebGL2RenderingContext) {
    this.#renderer = new WebGLRenderer({ canvas, context, alpha: true })
    Object.assign(this.#renderer.shadowMap, { enabled: true, autoUpdate: false })
    this.#sun.castShadow = true
    this.#sun.position.set(-0.25, 1, 0.7).setLength(DISTANCE)
    this.#sun.shadow.mapSize.set(2048, 2048)
    Object.assign(this.#sun.shadow, { radius: 3, normalBias: 0.05 })
  }

  /** @param lit - the things that shine; while there is a search, the others are dimmed */
  build(chamber: Chamber, lit: (thing: PalaceItem) => boolean, dims: boolean): void {
    const batches = new Map<string, Batch>()
    const add = (parts: Part[], owner?: PalaceItem) => {
      const isLit = owner !== undefined && lit(owner)
      for (const part of parts) {
        if (dims && !isLit) part[1] = mixed(part[1], DIMMED, owner === undefined ? 0.2 : 0.55)
        const [shape, colour] = part
        const material = shape === 'beam' ? shape : colour === LAMP ? 'lamp' : isLit ? 'lit' : 'plain'
        const batch = batches.get(shape + material) ?? { shape, material, parts: [], owners: [] }
        batches.set(shape + material, batch)
        batch.parts.push(part)
        batch.owners.push(owner)
      }
    }
    add(settingOf(chamber))
    for (const thing of chamber.things) {
      const parts = [...modelOf(thing), ...(lit(thing) ? LIGHT : [])]
      add(moved(parts, thing.plot[0] * PLOT, 0, thing.plot[1] * PLOT), thing)
    }
    this.#clear()
    for (const batch of batches.values()) this.#addMesh(batch)
    const [x, z] = reachOf(chamber).map((reach) => (reach + 0.5) * PLOT + 0.8) as [number, number]
    this.#half = { x, z }
    const radius = Math.hypot(x, z) + 2
    const bounds = { left: -radius, right: radius, top: radius, bottom: -radius }
    Object.assign(this.#sun.shadow.camera, bounds, {
      near: DISTANCE - radius,
      far: DISTANCE + radius,
    }).updateProjectionMatrix()
    this.#renderer.shadowMap.needsUpdate = true
  }

  #addMesh({ shape, material, parts, owners }: Batch): void {
    const mesh = new InstancedMesh(this.#solids[shape], this.#materials[material], parts.length)
    const [pose, colour] = [new Object3D(), new Color()]
    for (const [index, [, hex, size, at = [0, 0, 0], turn = 0]] of parts.entries()) {
      pose.position.fromArray(at)
      pose.scale.fromArray(size)
      pose.rotation.y = turn
      pose.updateMatrix()
      mesh.setMatrixAt(index, pose.matrix)
      mesh.setColorAt(index, colour.setHex(hex))
    }
    mesh.castShadow = mesh.receiveShadow = material === 'plain' || material === 'lit'
    this.#built.add(mesh)
    if (shape !== 'beam') this.#owners.set(mesh, owners)
  }

  draw(width: number, height: number, { turn, zoom, x, y }: Viewpoint, isDark: boolean): void {
    this.#sky.color.setHex(isDark ? 0x8e9be0 : 0xf4f4ff)
    this.#sky.groundColor.setHex(isDark ? 0x4a3f6b : 0xffe6dc)
    this.#sky.intensity = isDark ? 1.35 : 2.1
    this.#sun.color.setHex(isDark ? 0xffd9b8 : 0xfff0d8)
    this.#sun.intensity = isDark ? 0.8 : 1.45
    const camera = this.#camera
    camera.position.setFromSphericalCoords(DISTANCE, Math.PI / 2 - ELEVATION, turn)
    camera.lookAt(0, 0, 0)
    const [sin, cos, half] = [Math.sin(turn), Math.cos(turn), this.#half]
    const across = half.x * cos + half.z * sin
    const up = (half.x * sin + half.z * cos) * Math.sin(ELEVATION) + 2.6
    const unit = Math.max(across / width, up / height) * 1.04
    const [right, top] = [(unit * width) / zoom, (unit * height) / zoom]
    const [midX, midY] = [2 * x * unit * width, 2 * y * unit * height + 1.2]
    Object.assign(camera, { left: midX - right, right: midX + right, top: midY + top, bottom: midY - top })
    camera.updateProjectionMatrix()
    this.#renderer.setDrawingBufferSize(width, height, Math.min(2, devicePixelRatio))
    this.#renderer.render(this.#scene, camera)
  }

  /** Where the foot of a thing is in the last picture, as shares of its width and height. */
  footOf({ plot }: PalaceItem): [x: number, y: number] {
    const { x, y } = new Vector3(plot[0] * PLOT + 0.3, 0, plot[1] * PLOT + 0.4).project(this.#camera)
    return [(x + 1) / 2, (1 - y) / 2]
  }

  /** The nearest thing at a point of the last picture. Trees and walls do not get in the way. */
  pick(x: number, y: number): PalaceItem | undefined {
    const ray = new Raycaster()
    ray.setFromCamera(new Vector2(2 * x - 1, 1 - 2 * y), this.#camera)
    const crossed = ray.intersectObjects([...this.#owners.keys()])
    return crossed.map(({ object, instanceId }) => this.#owners.get(object)![instanceId!]).find(Boolean)
  }

  #clear(): void {
    for (const mesh of this.#built.children) (mesh as InstancedMesh).dispose()
    this.#built.clear()
    this.#owners.clear()
  }

  /** A browser allows only a few contexts, so this one is given back at once. */
  dispose(): void {
    this.#renderer.dispose()
    this.#renderer.forceContextLoss()
  }
}

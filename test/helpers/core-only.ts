// The program with the core alone. Every member of a cell must know all agreed commands, so those of the other features stay.
import { registerFeatures } from '../../node/base/host/catalog.ts'
import { CORE, OPTIONAL } from '../../node/features.ts'

// The core is reversed, so that only the declared needs can give a working order.
registerFeatures([...CORE.toReversed(), ...OPTIONAL.map(({ name, commands }) => ({ name, commands }))])
await import('../../node/main.ts')

// The start of a program that is bundled without extras.
import { registerFeatures } from '../../node/base/host/catalog.ts'
import { FEATURES } from '../../node/features.ts'

// The features are reversed, so that only the declared needs can give a working order.
registerFeatures(FEATURES.toReversed())
await import('../../node/main.ts')

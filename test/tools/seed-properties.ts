import { configureGlobal } from 'fast-check'
import { SEED } from '../helpers/seeds.ts'

// Without this, a property that names no seed would take one from the clock.
configureGlobal({ seed: SEED })

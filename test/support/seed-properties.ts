/** Seeds the property tests, which fast-check would seed from the time. */
import fc from 'fast-check'
import { firstSeed } from './seeds.ts'

fc.configureGlobal({ seed: firstSeed() })

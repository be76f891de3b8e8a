/** The contracts of all `decide` operations (tree/command-contract.ts). Clients load this file, so it has no evaluation. */
import { jobCommands, jobs } from './jobs/contract.ts'
import { counter, keyValue } from './key-value/contract.ts'
import { claim, lease, take } from './queues/contract.ts'
import { limit } from './rate-limits/contract.ts'
import { topic } from './topics/contract.ts'
import type { CommandContract } from './tree/command-contract.ts'
import type { DecisionName } from './tree/decisions.ts'
import { sequence } from './tree/sequence-contract.ts'

type Contracts = { readonly [N in DecisionName]: CommandContract<N> }

const contracts: Contracts = { limit, jobs, jobCommands, keyValue, topic, sequence, counter, claim, lease, take }

export const contractOf = <N extends DecisionName>({ of }: { readonly of: N }): CommandContract<N> => contracts[of]

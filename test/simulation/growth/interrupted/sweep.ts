/** Interrupts a situation in each way that applies to it, at each of its steps. */
import { anyStep, type Interruption, interruptions, type Step } from './interruptions.ts'
import { type Mode, Stage } from './stage.ts'
import { type Plan, type Situation, Trial } from './trial.ts'

export interface Case {
  readonly name: string
  readonly fault: Interruption
  readonly step: Step
}

/** Returns the number of trials, and each distinct problem with the first step that has it. */
export async function sweep(
  mode: Mode,
  situation: Situation,
  choose: (cases: readonly Case[]) => readonly Case[],
): Promise<{ readonly trials: number; readonly problems: string[] }> {
  const problems = new Map<string, Step | undefined>()
  let stage: Stage | undefined
  const attempt = async (name: string, fault?: Interruption, step?: Step): Promise<Trial> => {
    stage ??= await Stage.start(mode)
    const trial = new Trial(stage, fault, step)
    await trial.run(situation)
    for (const problem of trial.problems)
      if (!problems.has(`${name}: ${problem}`)) problems.set(`${name}: ${problem}`, step)
    if (stage.isSpent || trial.problems.size > 0) {
      await stage.end()
      stage = undefined
    }
    return trial
  }
  const { steps, plan } = await attempt('no interruption')
  const cases = problems.size > 0 ? [] : choose(casesOf(plan, steps))
  for (const { name, fault, step } of cases) await attempt(name, fault, step)
  await stage?.end()
  return {
    trials: cases.length,
    problems: [...problems].map(([problem, step]) => `${problem}, first at ${JSON.stringify(step)}`),
  }
}

function casesOf({ takes, rivals = {} }: Plan<unknown>, steps: readonly Step[]): Case[] {
  return [
    ...Object.entries(interruptions).filter(([, { aborts, timeoutMs }]) =>
      timeoutMs ? takes === 'wait' : !aborts || takes,
    ),
    ...Object.keys(rivals).map((rival) => [`concurrent ${rival}`, { steps: anyStep, rival }] as const),
  ].flatMap(([name, fault]) =>
    steps.filter(({ kind }) => (fault.steps ?? ['ms']).includes(kind)).map((step) => ({ name, fault, step })),
  )
}

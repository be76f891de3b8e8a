/** Tells the user which program to run, when an application's own script or executable takes the tool's place. */
import { shellWord } from './text.ts'

export const defaultProgram: readonly string[] = ['embedded-coord']

/** Explains how to reach an adapter that the tool does not know. */
export const customAdvice = (adapter: 'transport' | 'store'): string =>
  `For a custom ${adapter}, replace embedded-coord with a script that passes it to runCli (see docs/guides/adapters.md)`

/** Whether `text` suggests a command line, as the help and some messages of members do. Errors only name a command. */
export function suggestsCommand(text: string, commands: object): boolean {
  return [...text.matchAll(/embedded-coord ([\w-]+)(?![\w:-])/g)].some(
    ([, name = '']) => name === 'COMMAND' || name === 'help' || Object.hasOwn(commands, name),
  )
}

export const replacementAdvice = (program: readonly string[]): string =>
  `In these command lines, replace embedded-coord with: ${program.map(shellWord).join(' ')}`

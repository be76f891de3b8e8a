/** Parses stored JSON. The data may be a secret, and errors end up in logs, so no error quotes it. */
export function parseStoredJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    // Never pass on the engine's own error: it quotes the text, and if it is uncaught, Node.js prints the text as the
    // error's source line. A message that quotes the text never ends with a position.
    const [, position = ''] =
      /JSON( at position \d+)(?: \(line \d+ column \d+\))?$/.exec((error as Error).message) ?? []
    throw new SyntaxError(
      `the data is not valid JSON${position}. Check for a string without double quotes, or an extra comma`,
    )
  }
}

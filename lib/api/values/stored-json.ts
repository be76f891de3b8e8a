/** Parses stored JSON. The data may be a secret, and errors end up in logs, so no error quotes it. */

/** The messages of V8 and JavaScriptCore that describe a mistake without quoting a value. */
const safeMessages = [
  /^Unexpected end of JSON input$/,
  /^"(?:undefined|NaN|\[object Object\])" is not valid JSON$/,
  /^[^"]* (?:in|after) JSON at position \d+(?: \(line \d+ column \d+\))?$/,
  /^JSON Parse error: (?:Expected|Invalid number|Property name|Unable to parse|Unexpected EOF|Unterminated)[^"]*$/,
]

export function parseStoredJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    const { message } = error as Error
    // Never pass on the engine's own error: if it is uncaught, Node.js prints the text as the error's source line.
    throw new SyntaxError(
      safeMessages.some((pattern) => pattern.test(message))
        ? message
        : 'Unexpected token, so the data is not valid JSON. Check for a string without double quotes, or an extra comma',
    )
  }
}

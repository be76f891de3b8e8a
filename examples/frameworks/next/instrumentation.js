// Next runs this once at server startup, before the first request. It does not run during a build.
export async function register() {
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    const { start } = await import('./lib/lifecycle.js')
    await start()
  }
}

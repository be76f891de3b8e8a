/** Preloaded into each fleet process, so that the process exits with the runner even if the runner crashes. */
process.on('disconnect', () => process.exit(1))
process.on('message', (signal) => process.emit(signal as NodeJS.Signals))
process.channel?.unref()

module.exports = {
  apps: [
    {
      name: 'orders',
      script: 'worker.mjs',
      instances: 3,
      exec_mode: 'cluster',
      node_args: '--max-old-space-size=256',
      // Do not set `wait_ready`: PM2 would start the second process only after the first is ready, but the founders
      // wait for each other.
      kill_timeout: 5_000,
    },
  ],
}

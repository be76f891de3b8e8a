# shellcheck shell=bash disable=SC2034
# The steps of .ci/run. Each entry has a group, a time limit in seconds, and a command whose arguments have no spaces.

groups='check test modes seeds simulation benchmarks integration interop package docs'

# packages_of GROUP: prints the Debian packages that the group's steps need.
packages_of() {
  case $1 in
    test) echo procps prometheus ;;
    simulation | benchmarks | integration | interop | package)
      echo bsdutils procps util-linux systemd openssl iproute2 prometheus nginx haproxy caddy redis-server postgresql \
        pgbouncer zookeeper default-jdk-headless python3-kazoo libcurator-recipes-java libcurator-test-java libzookeeper-java \
        cmake make g++ etcd-server chromium wine wine64 binutils
      if [[ -n $CI_FULL ]]; then echo clickhouse-server patroni python3-tooz; fi
      ;;
  esac
}

# These steps scan the working tree, so they finish before the real-time steps write temporary files into it.
first_steps=(
  "check 600 npm run check"
  "check 60 npx tsx scripts/check-commits.ts"
  "test 1500 npm test"
)

seeded='replaced-state.test remote/shapes.test swarm/swarm.test deleted-at-random.test'

# Simulations keep a core busy and use a virtual clock, so their results do not depend on the machine's load.
# Only the full run uses random seeds, because a change must not be rejected by chance.
if [[ -n $CI_FULL ]]; then
  cpu_steps=(
    "seeds 3600 npm run world -- --seeds 500"
    "seeds 3600 npm run world -- --start $((RANDOM * 32768 + RANDOM + 1000)) --seeds 200"
    "seeds 3600 npm run world -- --scenario deploys --seeds 20"
    "seeds 2400 npm run sim -- --start 1 --seeds 1000 --marks"
    "seeds 2400 npm run sim -- --seeds 500"
    "seeds 900 npm run search"
    "simulation 7200 npm run mutants -- --replay"
    "simulation 7200 npm run test:simulation -- --skip test-mutants"
    "simulation 7200 env SEEDS=100 npx tsx test/run.ts $seeded"
    "simulation 1800 env SEEDS=500 CHURNS=25 npm run test:simulation -- lifetimes.test"
  )
else
  cpu_steps=(
    "seeds 3600 npm run world -- --seeds 50"
    "seeds 2400 npm run sim -- --start 1 --seeds 100"
    "seeds 2400 npm run world -- --scenario deploys --seeds 1"
    "simulation 3600 env SAMPLE=14 npm run test:simulation -- --skip test-mutants"
    "simulation 2400 npm run mutants -- --replay --sample 20"
    "simulation 2400 env SEEDS=4 npx tsx test/run.ts $seeded"
    "simulation 1800 env SEEDS=100 CHURNS=5 npm run test:simulation -- lifetimes.test"
  )
fi
cpu_steps+=("simulation 1800 env MEMBER=remote npm run test:simulation")

if [[ -n $CI_FULL ]]; then
  sample=1 peers='' thread_filter=''
else
  # Fewer repetitions of the same scenario.
  export CYCLES=40 KILLS=10 FIRINGS=200 PLANS=200 STARTUP_SIGNALS=20
  # The full run adds Node.js 20.20, 22.24 and 24.0, which behave like the neighbouring versions in this list.
  export RUNTIME=${RUNTIME:-node-20.19,node-22.2.0,node-22.16,node-24.24,node-26,bun,deno}
  sample=14
  peers='--peers zookeeper,bare-loop'
  # Recipes run the same code with a remote member and with a member in a thread.
  thread_filter='--skip recipes/'
fi

# These steps run real processes and often wait. The longest steps come first, so that the lanes finish together.
real_time_steps=(
  "integration 3600 npm run test:integration"
  "interop 3600 npm run test:interop -- --skip systems/ --skip bootstrap-lease/"
  "package 3600 npm run test:package -- --skip frameworks/ --skip runtimes/"
  "package 3600 npm run test:package -- runtimes/"
  "package 3600 npm run test:package -- frameworks/ --skip nest-and-next"
  "simulation 7200 env SAMPLE=$sample npm run test:simulation -- test-mutants"
  "interop 7200 npm run test:interop -- bootstrap-lease/"
  "benchmarks 2400 npm run bench -- --smoke $peers"
  "benchmarks 2400 npm run bench -- growth --short"
  "docs 1800 bash .ci/build-docs"
  "modes 1800 env MEMBER=remote npm test"
  "modes 1800 env MEMBER=thread npm test -- $thread_filter"
  "check 600 bash .ci/lint-workflows"
  "check 300 npm start"
)
if [[ -n $CI_FULL ]]; then
  real_time_steps+=("interop 1800 npm run test:interop -- systems/" "package 3600 npm run test:package -- nest-and-next")
fi

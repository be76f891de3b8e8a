# shellcheck shell=bash disable=SC2034
# The steps of .ci/run, by group. A step is a command whose arguments have no spaces.
#
#   first COMMAND       runs alone, before the other steps. If it fails, the group ends.
#   simulated COMMAND   keeps a core busy, on a virtual clock. Its result does not depend on the machine's load.
#   real_time COMMAND   runs real processes, and often waits.
#   needs PACKAGE...    names Debian packages.
#
# Within each kind, the longest steps come first, so that the lanes finish together.

full_groups='release-gate comparison sim-library sim-consensus sim-workloads sim-exhaustive sim-aborts sim-leaks mutants-1 mutants-2'
full_groups+=' test-mutants modes processes deployments soak crashes system-calls zookeeper third-party lease-and-archive kubernetes'
full_groups+=' package rehearsals runtimes frameworks traced-builds platforms benchmarks docs'

# A group of the first kind runs one test file at a time, and mostly waits. If a run has groups of both kinds, they run
# side by side. All other groups run alone, because they measure time or keep both cores busy in real time.
waiting_groups='third-party lease-and-archive package rehearsals runtimes frameworks traced-builds platforms'
simulated_groups='comparison sim-library sim-consensus sim-workloads sim-exhaustive sim-aborts sim-leaks mutants-1 mutants-2 test-mutants'

# These groups test other libraries, so they cannot block a release.
nightly_groups='other-libraries'
gate_parts='gate-unit gate-simulation gate-processes'

# The first seed of the full run. The nightly run draws a new one.
release_seed=1500000

tests='npx tsx test/run.ts'
in_process="$tests --folder unit --folder behaviour"

# These keep the gate within its time on a slow machine. The group release-gate runs without them.
one_seed='env SEEDS=1'
two_seeds='env SEEDS=2'
skip_long_recipes='--skip long-outage --skip broken-workers --skip lanes-walk'
skip_long_ensembles='--skip bad-links --skip spent-overdraft --skip dropped-state --skip application-changes'
skip_long_workloads='--skip session-order/ --skip swarm/crashing-work --skip simulation/shop/ --skip simulation/remote/'
skip_mutant_tools='--skip mutant-copy --skip recipe-mutants'
skip_long_adapters='--skip storage-file/takeover --skip custom-transport --skip clients/new-ensemble'
skip_old_compilers='--skip package/types/'

steps_of() {
  case $1 in
    gate)
      for part in $gate_parts; do steps_of "$part"; done
      ;;
    release-gate)
      # The gate on the full run's version of Node.js, without skips. Other groups repeat only its seeded files.
      needs openssl gcc libc6-dev procps util-linux
      (
        for name in one_seed two_seeds "${!skip_@}"; do declare "$name="; done
        steps_of gate
      )
      ;;
    gate-unit)
      first npm run check
      first npx tsx scripts/check-commits.ts
      first npm test
      simulated $one_seed npm run test:slow -- --jobs 1 test/behaviour/ --skip behaviour/ensembles/ $skip_long_recipes
      simulated $one_seed npm run test:slow -- --jobs 1 behaviour/ensembles/ $skip_long_ensembles
      # Some of these tests check what their seeds have reached together.
      simulated npm run test:slow -- --jobs 1 --skip test/behaviour/
      simulated env MEMBER=remote npm test -- --jobs 1 behaviour/semantics/ behaviour/api/
      ;;
    gate-simulation)
      # The full run covers everything that these steps skip.
      simulated npm run test:simulation -- --jobs 1 --skip growth/ --skip long/ --skip mutants/ \
        --skip simulation/core/ --skip simulation/world/ --skip simulation/lease/ --skip simulation/archive/ \
        --skip deleted-at-random --skip slow-links --skip budget-walk --skip simulation/limits/ $skip_long_workloads
      simulated npm run test:simulation -- --jobs 1 simulation/core/ simulation/world/ $skip_mutant_tools
      simulated npm run test:simulation -- --jobs 1 growth/ --grep @sample
      simulated npm run compare -- --sample
      simulated $two_seeds npm run test:simulation -- budget-walk
      simulated npm run sim -- library --seed 1 --seeds 3
      simulated env SEEDS=1 npm run test:simulation -- --jobs 1 simulation/lease/ simulation/archive/ deleted-at-random \
        growth/meddling
      simulated npm run sim -- library --seed 1 --scenario ownCloses --seeds 1
      simulated npm run sim -- --seed 1 --seeds 10
      simulated npm run sim -- library --seed 1 --scenario bursts --seeds 1
      simulated npm run sim -- library --seed 1 --scenario stalls --seeds 5
      simulated npm run sim -- library --seed 1 --scenario largeFrames --seeds 3
      simulated npm run sim -- placement 4
      ;;
    gate-processes)
      # The skipped files need openssl. The group `processes` runs them.
      real_time npm run test:integration -- integration/adapters/ integration/sockets/ \
        --skip container-networks --skip certificate-checks $skip_long_adapters
      real_time env CYCLES=5 npm run test:integration -- kill-cycles /sharing.test detected-crash \
        stores-of-releases /upgrade.test crash-handlers normal-exits deployments/closing.test
      real_time npm run test:package -- first-steps doc-examples package/types/ $skip_old_compilers
      real_time npm start
      ;;
    comparison)
      simulated npm run compare -- pipelines --start "$START" --seeds 40
      for family in shutdowns calls recoveries interruptions access contention hand-overs deploys; do simulated npm run compare -- "$family" --start "$START"; done
      simulated npx tsx test/comparison/planted.ts
      ;;
    sim-library)
      simulated npm run sim -- library --seed "$START" --seeds 200
      simulated npm run sim -- library --seed "$START" --scenario ownCloses --seeds 40
      simulated npm run sim -- library --seed "$START" --scenario bursts --seeds 20
      simulated npm run sim -- library --seed "$START" --scenario burstsWithFaults --seeds 20
      simulated npm run sim -- library --seed "$START" --scenario deploys --seeds 5
      simulated npm run sim -- library --seed "$START" --scenario stalls --seeds 100
      simulated npm run sim -- library --seed "$START" --scenario largeFrames --seeds 50
      ;;
    sim-consensus)
      # These seeds are known to reach every coverage point.
      simulated npm run sim -- --seed 1 --seeds 1000 --marks
      simulated npm run sim -- --seed "$START" --seeds 500
      simulated env SEEDS=500 CHURNS=25 npm run test:simulation -- lifetimes.test
      simulated npm run sim -- search
      simulated npm run sim -- placement
      ;;
    sim-workloads)
      simulated env SEEDS=20 npm run test:simulation -- --esm --jobs 1 simulation/remote/ simulation/swarm/ mixed-recipes/
      simulated env SEEDS=100 npm run test:simulation -- --esm --jobs 1 simulation/lease/ simulation/archive/ simulation/fuzz/
      simulated env SEEDS=30 npm run test:simulation -- --esm --jobs 1 simulation/entities/
      simulated env SEEDS=4 npm run test:simulation -- --esm --jobs 1 simulation/session-order/
      simulated env SEEDS=100 npm run test:simulation -- --esm budget-walk
      simulated env SEEDS=300 npm run test:simulation -- --esm simulation/walk/ --skip budget-walk
      simulated $in_process --jobs 1 --seeded
      ;;
    sim-exhaustive)
      needs prometheus
      simulated npm run test:simulation -- --esm --jobs 1 long/ --skip long/file-storage --skip long/crash-boundaries
      simulated npm run test:simulation -- --esm --jobs 1 long/file-storage long/crash-boundaries
      simulated npm run test:simulation -- --esm --jobs 1 growth/ --skip growth/shop --skip repetitions --skip meddling \
        --skip aborted-calls
      simulated npm run test:simulation -- simulation/limits/
      ;;
    sim-aborts)
      for mode in remote embedded; do simulated npm run test:simulation -- --esm growth/aborted-calls --grep "@full.$mode"; done
      ;;
    sim-leaks)
      simulated npm run test:simulation -- --esm --jobs 1 growth/repetitions
      simulated npm run test:simulation -- --esm --jobs 1 growth/shop growth/meddling
      ;;
    soak)
      real_time npm run test:integration -- deployments/shop
      ;;
    mutants-1 | mutants-2)
      for part in ${1#*-} $((${1#*-} + 2)); do simulated env "PART=$part/4" npm run mutants -- --replay; done
      ;;
    test-mutants)
      # A mutant must be killed by the default seeds.
      for part in 1 2; do simulated env -u START "PART=$part/2" npm run test:simulation -- mutants/; done
      ;;
    modes)
      simulated env MEMBER=remote $in_process --folder simulation --jobs 1
      simulated env MEMBER=thread $in_process --jobs 1
      real_time $tests --folder modes
      ;;
    processes)
      needs openssl gcc libc6-dev iproute2 procps util-linux
      real_time npm run test:integration -- integration/processes/ container-networks certificate-checks \
        --skip /sharing.test --skip detected-crash
      real_time npm run test:integration -- --seeded integration/adapters/ integration/sockets/
      ;;
    deployments)
      needs bsdutils chromium procps util-linux
      # The gate runs the files of the second line, with the same cases.
      real_time npm run test:integration -- deployments/ --skip kill-cycles --skip full-memory --skip deployments/shop \
        --skip stores-of-releases --skip crash-handlers --skip normal-exits --skip deployments/closing.test
      ;;
    crashes)
      # Each of these tests keeps both cores busy.
      real_time npm run test:integration -- --jobs 1 kill-cycles full-memory
      ;;
    system-calls)
      needs gcc libc6-dev
      real_time npm run test:integration -- system-calls/
      ;;
    zookeeper)
      needs zookeeper default-jdk-headless python3-kazoo libcurator-recipes-java libcurator-test-java libzookeeper-java \
        cmake make g++ clickhouse-server patroni postgresql python3-tooz
      real_time npm run test:interop -- interop/zookeeper
      real_time npm run test:interop -- systems/
      ;;
    third-party)
      needs iproute2 util-linux e2fsprogs openssl prometheus nginx haproxy caddy redis-server chromium postgresql mariadb-server-core jq
      real_time npm run test:interop -- --skip interop/zookeeper --skip systems/ --skip bootstrap-lease/ --skip archive/ \
        --skip bullmq.test --skip redlock.test --skip rate-limiter-flexible.test
      ;;
    other-libraries)
      needs redis-server
      real_time npm run test:interop -- bullmq.test redlock.test rate-limiter-flexible.test
      ;;
    lease-and-archive)
      needs openssl postgresql pgbouncer
      real_time npm run test:interop -- bootstrap-lease/ archive/ --skip /deployment.test
      ;;
    kubernetes)
      needs openssl iproute2 util-linux postgresql
      real_time npm run test:interop -- /deployment.test
      ;;
    package)
      needs binutils
      real_time npm run test:package -- --skip runtimes/ --skip frameworks/ --skip platforms/ --skip upgrades/
      ;;
    rehearsals)
      needs iproute2 util-linux openssl
      real_time npm run test:package -- upgrades/
      ;;
    runtimes)
      needs bsdutils procps util-linux
      real_time npm run test:package -- runtimes/
      ;;
    frameworks)
      needs procps systemd binutils chromium redis-server
      real_time npm run test:package -- frameworks/ --skip traced-builds
      ;;
    traced-builds)
      real_time npm run test:package -- traced-builds
      ;;
    platforms)
      needs wine wine64 binutils g++
      real_time npm run test:package -- platforms/
      ;;
    benchmarks)
      needs zookeeper default-jdk-headless libcurator-recipes-java etcd-server redis-server postgresql procps g++ strace
      simulated npm run bench -- calls
      real_time npm run bench -- --smoke
      real_time npm run bench -- breadth --smoke
      # Debian's Redis has no WAITAOF.
      real_time npm run bench -- replicated --smoke --sides release,etcd
      real_time npm run bench -- growth --short
      real_time node benchmarks/width/run.mjs reconnect
      ;;
    docs)
      real_time bash .ci/build-docs
      real_time bash .ci/lint-workflows
      ;;
  esac
}

name: Bug report
description: Report incorrect behaviour. Report vulnerabilities privately, as SECURITY.md describes.
labels: [bug]
body:
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the error code and message, and any process warnings.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Output of `npx --no embedded-coord status`
      description: >-
        Run the command with `--peers`, `--share` or `--url` while the problem occurs. If it cannot connect, paste its
        error and the result of `coord.explain()`. Remove any host names that you do not want to publish.
      render: text
    validations:
      required: true
  - type: textarea
    id: reproduction
    attributes:
      label: How can we reproduce it?
      description: >-
        Show your `joinEnsemble` or `connect` options, without secrets. A test that uses `embedded-coord/testing` is
        ideal, because its seed replays the same run.
      render: js
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The versions of embedded-coord and the runtime, the operating system, and the store's file system.
    validations:
      required: true

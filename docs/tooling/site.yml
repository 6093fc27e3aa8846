# The configuration of Zensical. `python -m vsync_dev.manual.site` copies it beside the pages that it prepares.
site_name: vsync
site_description: Virtual synchrony in Python and TLA+
docs_dir: pages
site_dir: site
use_directory_urls: false

theme:
  variant: classic
  font: false
  icon:
    logo: material/lan
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      accent: indigo
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      accent: indigo
  features:
    - content.code.copy
    - navigation.footer
    - navigation.tabs
    - search.highlight
    - toc.follow

extra:
  generator: false
extra_css: [tooling/style.css]

plugins:
  - search
  - redirects:
      redirect_maps:  # the former addresses of pages
        compatibility.md: operations/limits.md#compatibility
        concepts/comparison.md: index.md#when-to-use-vsync
        concepts/composition.md: concepts/specification.md#the-composed-specification
        concepts/lifecycle.md: concepts/specification.md#the-lifecycle-of-a-node
        concepts/liveness.md: concepts/guarantees.md#liveness
        concepts/partitions.md: concepts/model.md#partitions-and-leases
        concepts/proofs.md: concepts/verification.md#proofs
        contributing/add-a-guarantee.md: contributing/index.md#the-notes-beside-the-code
        contributing/add-a-packet-field.md: contributing/index.md#the-notes-beside-the-code
        contributing/architecture.md: contributing/index.md#architecture
        contributing/benchmarks.md: contributing/index.md#the-notes-beside-the-code
        contributing/campaigns.md: contributing/index.md#the-notes-beside-the-code
        contributing/dev-tools.md: contributing/index.md#the-notes-beside-the-code
        contributing/manual.md: contributing/index.md#the-notes-beside-the-code
        contributing/message-path.md: contributing/index.md#the-notes-beside-the-code
        contributing/mutants.md: contributing/index.md#the-notes-beside-the-code
        contributing/real-faults.md: contributing/index.md#the-notes-beside-the-code
        contributing/tests.md: contributing/index.md#tests
        guides/access-control.md: guides/isis-tools.md#access-control
        guides/boards-and-news.md: guides/isis-tools.md#configuration-boards-and-news
        guides/callback-applications.md: reference/api.md#other-public-names
        guides/clocks.md: guides/isis-tools.md#clocks-and-sensors
        guides/coordination.md: guides/maps-and-queues.md
        guides/coordinator-cohort.md: guides/isis-tools.md#coordinator-cohort
        guides/elections.md: guides/sessions-and-locks.md#leader-election
        guides/jepsen.md: guides/histories.md#checking-the-output-of-jepsen-and-maelstrom
        guides/launcher.md: guides/isis-tools.md#remote-execution
        guides/locks.md: guides/sessions-and-locks.md#locks-and-fencing-tokens
        guides/maps.md: guides/maps-and-queues.md#maps-and-counters
        guides/migration.md: guides/isis-tools.md#migration
        guides/models.md: reference/models.md
        guides/protocol-bugs.md: start/validate-a-run.md#find-a-bug-in-the-flush
        guides/protocol-simulator.md: reference/scenario-format.md#the-protocol-simulator
        guides/queues.md: guides/maps-and-queues.md#work-queues
        guides/recovery.md: guides/tools.md#logs-and-recovery
        guides/replicated-data.md: guides/tools.md#replicated-data
        guides/rpc.md: guides/tools.md#group-rpc
        guides/sessions.md: guides/sessions-and-locks.md#sessions
        guides/state-transfer.md: guides/groups.md#state-transfer
        guides/transactions.md: guides/maps-and-queues.md#transactions
        operations/backups.md: operations/recovery.md#backup-and-restore
        operations/daemon.md: operations/deploy.md#run-a-daemon
        operations/debugging.md: guides/replay.md
        operations/evict.md: operations/change-nodes.md#evict-a-hung-process
        operations/inspect.md: operations/monitoring.md#inspect-a-service
        operations/kubernetes.md: operations/deploy.md#run-on-kubernetes
        operations/lost-logs.md: operations/recovery.md#5-force-a-recovery
        operations/lost-quorum.md: operations/recovery.md#4-force-a-quorum
        operations/restart.md: operations/change-nodes.md#restarts-and-failover
        operations/tls.md: operations/deploy.md#tls-and-key-rotation
        operations/upgrade.md: operations/change-nodes.md#upgrade-vsync
        reference/api/callbacks.md: reference/api.md#other-public-names
        reference/api/conform.md: reference/api.md#checking-traces-and-implementations
        reference/api/protocols.md: reference/api.md#other-public-names
        reference/api/traces.md: reference/api.md#checking-traces-and-implementations
        reference/durability.md: operations/durability.md
        reference/groups.md: guides/groups.md
        reference/history-format.md: reference/trace-format.md#history-format
        reference/jepsen.md: guides/histories.md#checking-the-output-of-jepsen-and-maelstrom
        reference/logs.md: operations/durability.md
        reference/maps-and-queues.md: guides/maps-and-queues.md
        reference/membership.md: operations/change-nodes.md
        reference/message-counts.md: performance.md#message-counts
        reference/pattern-format.md: guides/other-systems.md#pattern-format
        reference/recording-format.md: guides/replay.md#recordings
        reference/replay.md: guides/replay.md
        reference/services.md: guides/tools.md
        reference/sessions-and-locks.md: guides/sessions-and-locks.md
        reference/sick-members.md: operations/recovery.md#sick-members
        reference/simulators.md: guides/simulation.md
        reference/spec-coverage.md: concepts/verification.md#limits-of-model-checking
        reference/verdicts.md: guides/checking-traces.md#when-the-logs-lack-something
        reference/wire-format.md: contributing/index.md#the-notes-beside-the-code
        start/fault-testing.md: start/replicated-service.md#test-it-under-faults
        start/install.md: index.md#install
  - mkdocstrings:
      handlers:
        python:
          options:
            docstring_options: {warn_unknown_params: false, warn_missing_types: false}  # it cannot see attrs fields
            docstring_section_style: list
            heading_level: 3
            members_order: source
            merge_init_into_class: true
            separate_signature: true
            show_if_no_docstring: true
            show_root_full_path: false
            show_root_heading: true
            show_signature_annotations: true
            show_source: false
            line_length: 80

markdown_extensions:
  - tables
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # the anchors that GitHub makes
  - pymdownx.highlight
  - pymdownx.superfences

validation:
  invalid_links: true
  invalid_link_anchors: true

nav:
  - Start:
      - index.md
      - start/model-checking.md
      - start/validate-a-run.md
      - start/stateful-test.md
      - start/test-against-tla.md
      - start/conform.md
      - start/own-protocol.md
      - start/check-a-log.md
      - start/replay.md
      - start/teaching.md
      - start/replicated-service.md
      - start/twenty-questions.md
  - Lessons: learn/index.html
  - Concepts:
      - concepts/model.md
      - concepts/how-it-works.md
      - concepts/guarantees.md
      - concepts/consistency.md
      - concepts/specification.md
      - concepts/verification.md
      - concepts/glossary.md
  - Testing:
      - guides/checking-traces.md
      - guides/other-systems.md
      - guides/conformance.md
      - guides/raft-libraries.md
      - guides/simulation.md
      - guides/histories.md
      - guides/replay.md
      - guides/apalache.md
  - Course:
      - course/teachers.md
      - course/students.md
  - Services:
      - guides/groups.md
      - guides/tools.md
      - guides/maps-and-queues.md
      - guides/sessions-and-locks.md
      - guides/isis-tools.md
      - guides/blocking.md
  - Operations:
      - operations/deploy.md
      - operations/monitoring.md
      - operations/change-nodes.md
      - operations/recovery.md
      - operations/durability.md
      - operations/troubleshooting.md
      - operations/limits.md
  - Reference:
      - reference/commands.md
      - reference/settings.md
      - reference/api.md
      - reference/models.md
      - reference/trace-modules.md
      - reference/flush.md
      - reference/paper.md
      - performance.md
      - changelog.md
  - Formats:
      - reference/trace-format.md
      - reference/scenario-format.md
      - reference/lesson-format.md
      - reference/conform-protocol.md
      - reference/conform-log.md
      - reference/daemon-protocol.md
  - Contributing:
      - contributing/index.md

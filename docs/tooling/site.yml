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
        operations/lost-logs.md: operations/recovery.md#5-force-a-recovery
        operations/lost-quorum.md: operations/recovery.md#4-force-a-quorum
  - mkdocstrings:
      handlers:
        python:
          options:
            docstring_options: {warn_unknown_params: false, warn_missing_types: false}  # it cannot see attrs fields
            docstring_section_style: list
            heading_level: 2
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
      - start/install.md
      - start/model-checking.md
      - start/conform.md
      - start/check-a-log.md
      - start/replay.md
      - start/teaching.md
      - start/replicated-service.md
      - start/fault-testing.md
  - Concepts:
      - concepts/model.md
      - concepts/guarantees.md
      - concepts/consistency.md
      - concepts/partitions.md
      - concepts/liveness.md
      - concepts/comparison.md
      - concepts/specification.md
      - concepts/composition.md
      - concepts/lifecycle.md
      - concepts/verification.md
      - concepts/proofs.md
      - concepts/glossary.md
  - Guides:
      - guides/groups.md
      - guides/state-transfer.md
      - guides/tools.md
      - guides/elections.md
      - guides/maps.md
      - guides/queues.md
      - guides/sessions.md
      - guides/rpc.md
      - guides/blocking.md
      - guides/coordinator-cohort.md
      - guides/replicated-data.md
      - guides/recovery.md
      - guides/locks.md
      - guides/transactions.md
      - guides/boards-and-news.md
      - guides/access-control.md
      - guides/migration.md
      - guides/launcher.md
      - guides/clocks.md
      - guides/simulation.md
      - guides/histories.md
      - guides/callback-applications.md
      - guides/checking-traces.md
      - guides/other-systems.md
      - guides/conformance.md
      - guides/protocol-simulator.md
      - guides/models.md
  - Course:
      - course/teachers.md
      - course/students.md
      - course/causal.md
      - course/total.md
      - course/flush.md
      - course/store.md
  - Operations:
      - operations/deploy.md
      - operations/daemon.md
      - operations/kubernetes.md
      - operations/tls.md
      - operations/monitoring.md
      - operations/restart.md
      - operations/upgrade.md
      - operations/change-nodes.md
      - operations/backups.md
      - operations/recovery.md
      - operations/evict.md
      - operations/debugging.md
      - operations/troubleshooting.md
      - operations/limits.md
  - Reference:
      - reference/api/nodes.md
      - reference/api/tools.md
      - reference/api/testing.md
      - reference/api/traces.md
      - reference/api/conform.md
      - reference/api/callbacks.md
      - reference/api/protocols.md
      - reference/commands.md
      - reference/settings.md
      - reference/trace-format.md
      - reference/recording-format.md
      - reference/pattern-format.md
      - reference/conform-protocol.md
      - reference/history-format.md
      - reference/scenario-format.md
      - reference/lesson-format.md
      - reference/daemon-protocol.md
      - reference/wire-format.md
      - reference/models.md
      - reference/paper.md
  - Performance: performance.md
  - Compatibility: compatibility.md
  - Contributing:
      - contributing/index.md
      - contributing/architecture.md
      - contributing/message-path.md
      - contributing/tests.md
      - contributing/add-a-packet-field.md
      - contributing/add-a-guarantee.md
      - contributing/dev-tools.md
      - contributing/campaigns.md
      - contributing/real-faults.md
      - contributing/mutants.md
      - contributing/benchmarks.md
      - contributing/manual.md

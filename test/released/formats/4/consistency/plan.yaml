# A consistency stage with a command, on one mount. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* consistency
name: sample
target: file:///tmp/paceline-sample-4-consistency/
stages:
  - name: promises
    type: consistency
    duration: 3s
    during: [{ name: nothing, at: 500ms, command: "true" }]
  - { name: clean, type: cleanup }

source: stellar-core src/scp/test/SCPTests.cpp, "ballot protocol core5", "non validator watching"
about: a node that nobody names follows a quorum it is no part of
nodes: 5
threshold: 4
watcher: true
values: [x]
tree:
  name: watcher
  steps:
    - [bump, x, prepare x1]
    - [v1, externalize x1 h=1, ""]
    - [v2, externalize x1 h=1, confirm xinf p=inf c=1 h=inf]
    - [v3, externalize x1 h=1, ""]
    - [v4, externalize x1 h=1, externalize x1 h=inf]

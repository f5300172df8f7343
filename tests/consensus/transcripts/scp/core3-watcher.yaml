source: stellar-core src/scp/test/SCPTests.cpp, "node without self - quorum timeout"
about: a quorum that does not contain the node moves its ballot on
nodes: 3
threshold: 2
watcher: true
values: [B, A]
tree:
  name: without self
  steps:
    - [v1, "prepare A2 p=B2 q=A1 h=1", ""]
    - [v2, prepare A1 p=A1 c=1 h=1, prepare A1 p=A1 c=1 h=1]
    - [v0, "prepare A2 p=B2 q=A1 h=1", "prepare B2 p=A2 q=B2 h=2"]

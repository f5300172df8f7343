source: stellar-core src/scp/test/SCPTests.cpp, "ballot protocol core3"
about: three nodes, any two are a quorum and v-blocking at once
nodes: 3
threshold: 2
values: [B, A]
tree:
  name: core3
  then:
    - name: the quorum votes for B1, the node for A
      steps:
        - [bump, A, prepare A1, none]
        - [v1, prepare B1, "", armed]
        - [v2, prepare B1, prepare A1 p=B1, kept]
      then:
        - name: quorum prepared B1
          steps:
            - [v1, prepare B1 p=B1, "", kept]
            - [v2, prepare B1 p=B1, "", kept]
          then:
            - name: quorum bumps to A1
              steps:
                - [v1, prepare A1 p=B1, "prepare A1 p=A1 q=B1", kept]
                - [v1, "prepare A2 p=A1 q=B1 c=1 h=1", confirm A1 p=2 c=1 h=1, kept]
    - name: prepared A1 with timeout
      steps:
        - [bump, B, prepare B1]
        - [v1, prepare A1 p=A1 h=1, ""]
        - [v2, prepare A1 p=A1 h=1, prepare A1 p=A1 c=1 h=1]
        - [v1, "prepare A2 p=B2 q=A1 h=1", ""]
        - [v2, "prepare A2 p=B2 q=A1 h=1", "prepare B2 p=A2 q=B2 h=2"]

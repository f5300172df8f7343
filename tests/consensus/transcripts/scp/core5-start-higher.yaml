source: stellar-core src/scp/test/SCPTests.cpp, "ballot protocol core5", "start <1,z>"
about: v0 starts on A, the highest value; lower ballots of the same counter do not move it
nodes: 5
threshold: 4
values: [B, A]
tree:
  name: start on A
  steps:
    - [bump, A, prepare A1, none]
  then:
    - name: prepared A1
      steps:
        - [quorum, prepare A1, prepare A1 p=A1, armed]
      then:
        - name: bump prepared A2
          steps:
            - [bump, A, prepare A2 p=A1, none]
            - [quorum, prepare A2, prepare A2 p=A2, armed]
          then:
            - name: confirm prepared A2
              steps:
                - [quorum, prepare A2 p=A2, prepare A2 p=A2 c=2 h=2, kept]
              then:
                - name: accept commit, quorum A2
                  steps:
                    - [quorum, prepare A2 p=A2 c=2 h=2, confirm A2 p=2 c=2 h=2, kept]
                  then:
                    - name: quorum prepared A3
                      steps:
                        - [blocking, prepare A3 p=A2 c=2 h=2, confirm A3 p=2 c=2 h=2, none]
                        - [quorum, prepare A3 p=A2 c=2 h=2, confirm A3 p=3 c=2 h=2, armed]
                      then:
                        - name: accept more commit A3, quorum externalize A3
                          steps:
                            - [quorum, prepare A3 p=A3 c=2 h=3, confirm A3 p=3 c=2 h=3, kept]
                            - [quorum, confirm A3 p=3 c=2 h=3, externalize A2 h=3, none]
                        - name: v-blocking accept more, confirm A3
                          steps:
                            - [blocking, confirm A3 p=3 c=2 h=3, confirm A3 p=3 c=2 h=3, kept]
                        - name: v-blocking accept more, externalize A3
                          steps:
                            - [blocking, externalize A2 h=3, confirm Ainf p=inf c=2 h=inf, none]
                        - name: other nodes moved to c=A4 h=A5, confirm A4..5
                          steps:
                            - [blocking, confirm A5 p=3 c=4 h=5, confirm A5 p=3 c=4 h=5, none]
                        - name: other nodes moved to c=A4 h=A5, externalize A4..5
                          steps:
                            - [blocking, externalize A4 h=5, confirm Ainf p=inf c=4 h=inf, none]
                    - name: v-blocking prepared A3
                      steps:
                        - [blocking, prepare A3 p=A3 c=2 h=2, confirm A3 p=3 c=2 h=2, none]
                    - name: v-blocking prepared A3 and B3
                      steps:
                        - [blocking, "prepare A3 p=A3 q=B3 c=2 h=2", confirm A3 p=3 c=2 h=2, none]
                    - name: v-blocking confirm A3
                      steps:
                        - [blocking, confirm A3 p=3 c=2 h=2, confirm A3 p=3 c=2 h=2, none]
                    - name: hang, the network externalizes B
                      steps:
                        - [blocking, externalize B2 h=3, confirm Ainf p=2 c=2 h=2, none]
                        - [quorum, externalize B2 h=3, "", armed]
                    - name: hang, the network confirms B at the same counter
                      steps:
                        - [quorum, confirm B2 p=3 c=2 h=3, "", kept]
                    - name: hang, the network confirms B at a different counter
                      steps:
                        - [blocking, confirm B3 p=3 c=3 h=3, confirm A3 p=2 c=2 h=2, none]
                        - [quorum, confirm B3 p=3 c=3 h=3, "", armed]
                - name: accept commit, v-blocking confirm A2
                  steps:
                    - [blocking, confirm A2 p=2 c=2 h=2, confirm A2 p=2 c=2 h=2, kept]
                - name: accept commit, v-blocking confirm A3..4
                  steps:
                    - [blocking, confirm A4 p=4 c=3 h=4, confirm A4 p=4 c=3 h=4, none]
                - name: accept commit, v-blocking confirm B2
                  steps:
                    - [blocking, confirm B2 p=2 c=2 h=2, confirm B2 p=2 c=2 h=2, kept]
                - name: accept commit, v-blocking externalize A2
                  steps:
                    - [blocking, externalize A2 h=2, confirm Ainf p=inf c=2 h=inf, none]
                - name: accept commit, v-blocking externalize B2
                  steps:
                    - [blocking, externalize B2 h=2, confirm Binf p=inf c=2 h=inf, none]
                - name: conflicting prepared B, same counter
                  steps:
                    - [quorum, prepare B2 p=B2, "", kept]
                - name: conflicting prepared B, higher counter
                  steps:
                    - [blocking, prepare B3 p=B2 c=2 h=2, "prepare A3 p=A2 q=B2 c=2 h=2", none]
                    - [delayed, prepare B3 p=B2 c=2 h=2, confirm B3 p=3 c=2 h=2, armed]
                - name: conflicting prepared B, higher counter mixed
                  steps:
                    - [blocking, "prepare A3 p=B3 q=A2 h=2", "prepare A3 p=B3 q=A2 h=2", none]
                    - [quorum, "prepare A3 p=B3 q=A2 h=2", "prepare A3 p=A3 q=B3 h=2", armed]
                    - [expire, ballot, "prepare B4 p=A3 q=B3 h=3"]
            - name: confirm prepared mixed
              steps:
                - [blocking, "prepare A2 p=A2 q=B2", "prepare A2 p=A2 q=B2", kept]
              then:
                - name: mixed A2, h and c are set
                  steps:
                    - [v3, prepare A2 p=A2, "prepare A2 p=A2 q=B2 c=2 h=2", kept]
                    - [v4, prepare A2 p=A2, "", kept]
                - name: mixed B2, nothing is set
                  steps:
                    - [v3, prepare A2 p=B2, "", kept]
                    - [v4, prepare B2 p=B2, "", kept]
        - name: switch prepared B1 from A1
          steps:
            - [quorum, prepare B1 p=B1, "", kept]
        - name: switch prepare B1
          steps:
            - [quorum, prepare B1, "", kept]
        - name: prepare higher counter, v-blocking
          steps:
            - [blocking, prepare B2, prepare A2 p=A1, none]
            - [blocking, prepare B3, prepare A3 p=A1, none]
    - name: prepared B, v-blocking
      steps:
        - [blocking, prepare B1 p=B1, prepare A1 p=B1, none]
    - name: prepare B, quorum
      steps:
        - [delayed, prepare B1, prepare A1 p=B1, armed]
    - name: confirm v-blocking, via CONFIRM
      steps:
        - [v1, confirm A3 p=3 c=3 h=3, ""]
        - [v2, confirm A4 p=4 c=2 h=4, confirm A3 p=3 c=3 h=3, none]
    - name: confirm v-blocking, via EXTERNALIZE
      steps:
        - [v1, externalize A2 h=4, ""]
        - [v2, externalize A3 h=5, confirm Ainf p=inf c=3 h=inf, none]

source: stellar-core src/scp/test/SCPTests.cpp, "ballot protocol core5", "start from pristine"
about: v0 has no candidate; it says nothing until a ballot is confirmed prepared or a commit accepted
nodes: 5
threshold: 4
values: [A, B]
tree:
  name: from pristine
  then:
    - name: prepared A1
      steps:
        - [quorum, prepare A1, ""]
      then:
        - name: bump prepared A2, confirm prepared A2
          steps:
            - [blocking, prepare A2 p=A2, ""]
          then:
            - name: quorum A2
              steps:
                - [blocking, prepare A2 p=A2, ""]
                - [quorum, prepare A2 p=A2, prepare A2 p=A2 c=1 h=2]
            - name: quorum B2
              steps:
                - [blocking, prepare B2 p=B2, ""]
                - [quorum, prepare B2 p=B2, "prepare B2 p=B2 q=A2 c=2 h=2"]
            - name: accept commit, quorum A2
              steps:
                - [quorum, prepare A2 p=A2 c=2 h=2, confirm A2 p=2 c=2 h=2]
            - name: accept commit, quorum B2
              steps:
                - [quorum, prepare B2 p=B2 c=2 h=2, confirm B2 p=2 c=2 h=2]
            - name: accept commit, v-blocking confirm A2
              steps:
                - [blocking, confirm A2 p=2 c=2 h=2, confirm A2 p=2 c=2 h=2]
            - name: accept commit, v-blocking confirm A3..4
              steps:
                - [blocking, confirm A4 p=4 c=3 h=4, confirm A4 p=4 c=3 h=4]
            - name: accept commit, v-blocking confirm B2
              steps:
                - [blocking, confirm B2 p=2 c=2 h=2, confirm B2 p=2 c=2 h=2]
            - name: accept commit, v-blocking externalize A2
              steps:
                - [blocking, externalize A2 h=2, confirm Ainf p=inf c=2 h=inf]
            - name: accept commit, v-blocking externalize B2
              steps:
                - [blocking, externalize B2 h=2, confirm Binf p=inf c=2 h=inf]
        - name: bump prepared A2, confirm prepared mixed
          steps:
            - [blocking, prepare A2 p=A2, ""]
            - [blocking, "prepare A2 p=B2 q=A2", ""]
          then:
            - name: mixed A2, h is set but c is not
              steps:
                - [v3, prepare A2 p=A2, "prepare A2 p=B2 q=A2 h=2"]
                - [v4, prepare A2 p=A2, ""]
            - name: mixed B2, h and c are set
              steps:
                - [v3, prepare B2 p=B2, "prepare B2 p=B2 q=A2 c=2 h=2"]
                - [v4, prepare B2 p=B2, ""]
        - name: switch prepared B1
          steps:
            - [blocking, prepare B1 p=B1, ""]
    - name: prepared B, v-blocking
      steps:
        - [blocking, prepare B1 p=B1, ""]
    - name: confirm v-blocking, via CONFIRM
      steps:
        - [v1, confirm A3 p=3 c=3 h=3, ""]
        - [v2, confirm A4 p=4 c=2 h=4, confirm A3 p=3 c=3 h=3]
    - name: confirm v-blocking, via EXTERNALIZE
      steps:
        - [v1, externalize A2 h=4, ""]
        - [v2, externalize A3 h=5, confirm Ainf p=inf c=3 h=inf]

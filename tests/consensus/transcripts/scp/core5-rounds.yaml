source: >-
  stellar-core src/scp/test/SCPTests.cpp, "ballot protocol core5", "bumpState x" and from
  "normal round (1,x)" to the end
about: whole rounds, ranges of counters, timeouts, a watcher, restored state, past statements
nodes: 5
threshold: 4
values: [x, y, z]
tree:
  name: rounds
  then:
    - name: bump x
      steps:
        - [bump, x, prepare x1, none]
    - name: all pledge to commit
      steps:
        - [bump, x, prepare x1, none]
        - [v1, prepare x1, "", none]
        - [v2, prepare x1, "", none]
        - [v3, prepare x1, prepare x1 p=x1, armed]
        - [v4, prepare x1, "", kept]
        - [v4, prepare x1 p=x1, "", kept]
        - [v3, prepare x1 p=x1, "", kept]
        - [v2, prepare x1 p=x1, prepare x1 p=x1 c=1 h=1, kept]
        - [v1, prepare x1 p=x1, "", kept]
        - [v1, prepare x1 p=x1 c=1 h=1, "", kept]
        - [v2, prepare x1 p=x1 c=1 h=1, "", kept]
        - [v3, prepare x1 p=x1 c=1 h=1, confirm x1 p=1 c=1 h=1, kept]
      then:
        - name: normal round
          steps:
            - [v1, confirm x1 p=1 c=1 h=1, ""]
            - [v2, confirm x1 p=1 c=1 h=1, ""]
            - [v3, confirm x1 p=1 c=1 h=1, externalize x1 h=1, none]
            - [v4, confirm x1 p=1 c=1 h=1, ""]
            - [v2, confirm x1 p=1 c=1 h=1, ""]
          then:
            - name: no bump once committed, by value
              steps:
                - [all, confirm z1 p=1 c=1 h=1, "", none]
            - name: no bump once committed, by counter
              steps:
                - [all, confirm x2 p=2 c=2 h=2, "", none]
            - name: no bump once committed, by value and counter
              steps:
                - [all, confirm z2 p=2 c=2 h=2, "", none]
            - name: no timer once committed
              steps:
                - [expire, ballot, ""]
                - [expire, nomination, ""]
            - name: others externalize too
              steps:
                - [all, externalize x1 h=1, "", none]
        - name: range check
          steps:
            - [v1, confirm x4 p=4 c=2 h=4, ""]
            - [v2, confirm x6 p=6 c=2 h=6, confirm x4 p=4 c=2 h=4]
            - [v4, confirm x6 p=6 c=3 h=6, externalize x3 h=4]
    - name: timeout when h is set, stay locked on h
      steps:
        - [bump, x, prepare x1]
        - [blocking, prepare x1 p=x1, prepare x1 p=x1]
        - [v3, prepare x1 p=x1, prepare x1 p=x1 c=1 h=1]
        - [v4, prepare x1 p=x1, ""]
        - [bump, y, prepare x2 p=x1 c=1 h=1]
    - name: timeout when h exists but cannot be set, vote for h
      steps:
        - [bump, y, prepare y1]
        - [blocking, prepare x1 p=x1, prepare y1 p=x1]
        - [quorum, prepare x1 p=x1, ""]
        - [bump, y, prepare x2 p=x1 h=1]
    - name: timeout from multiple nodes
      steps:
        - [bump, x, prepare x1]
        - [quorum, prepare x1, prepare x1 p=x1]
        - [bump, x, prepare x2 p=x1]
        - [quorum, prepare x1 p=x1, prepare x2 p=x1 h=1]
        - [blocking, prepare x2 p=x2 c=1 h=1, prepare x2 p=x2 h=1]
        - [v3, prepare x2 p=x2 c=1 h=1, prepare x2 p=x2 c=2 h=2]
        - [v4, prepare x2 p=x2 c=1 h=1, confirm x2 p=2 c=1 h=1]
    - name: timeout after prepare, receive old messages to prepare
      steps:
        - [bump, x, prepare x1]
        - [v1, prepare x1, ""]
        - [v2, prepare x1, ""]
        - [v3, prepare x1, prepare x1 p=x1]
        - [bump, x, prepare x2 p=x1]
        - [bump, x, prepare x3 p=x1]
        - [v1, prepare x2 p=x2 c=1 h=2, ""]
        - [v2, prepare x2 p=x2 c=1 h=2, prepare x3 p=x2]
        - [v3, prepare x2 p=x2 c=1 h=2, prepare x3 p=x2 h=2]
    - name: past statements change nothing
      steps:
        - [bump, x, prepare x1]
        - [blocking, prepare x2, prepare x2]
        - [v3, prepare x2, prepare x2 p=x2]
        - [v4, prepare x2, ""]
        - [all, prepare x1, ""]
        - [all, prepare y1, ""]
        - [all, prepare x2, ""]
    - name: v-blocking with different ballots, the lower counter is enough
      steps:
        - [bump, x, prepare x1]
        - [v1, prepare y5, ""]
        - [v2, prepare z3, prepare x3]
        - [v3, prepare z4, prepare x4]
    - name: restore PREPARE
      steps:
        - [recall, prepare x2, prepare x2, none]
        - [quorum, prepare x2, prepare x2 p=x2, armed]
    - name: restore PREPARE with all its fields
      steps:
        - [recall, "prepare z3 p=z3 q=y2 c=2 h=3", "prepare z3 p=z3 q=y2 c=2 h=3"]
        - [quorum, prepare z3 p=z3 c=2 h=3, confirm z3 p=3 c=2 h=3, armed]
    - name: restore PREPARE, the timeout keeps to h
      steps:
        - [recall, prepare x2 p=x2 h=2, prepare x2 p=x2 h=2]
        - [bump, y, prepare x3 p=x2 h=2]
    - name: restore CONFIRM
      steps:
        - [recall, confirm x2 p=2 c=1 h=2, confirm x2 p=2 c=1 h=2]
        - [quorum, confirm x2 p=2 c=1 h=2, externalize x1 h=2]
    - name: restore EXTERNALIZE
      steps:
        - [recall, externalize x2 h=2, externalize x2 h=2]
        - [all, confirm y3 p=3 c=3 h=3, ""]

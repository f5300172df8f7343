source: stellar-core src/scp/test/SCPTests.cpp, "nomination tests core5"
about: the lots are drawn by hand, so that the leaders are known
nodes: 5
threshold: 4
values: [x, y, z, zz, k]
tree:
  name: nomination
  then:
    - name: v0 is top and nominates x
      steps:
        - [priority, v0]
        - [nominate, x, nominate x]
        - [leaders, v0]
      then:
        - name: others nominate what v0 says, prepare x
          steps:
            - [v1, nominate x, ""]
            - [v2, nominate x, ""]
            - [v3, nominate x, nominate x / x]
            - [v4, nominate x, ""]
            - [v1, nominate x / x, ""]
            - [v2, nominate x / x, ""]
            - [v3, nominate x / x, prepare x1]
            - [v4, nominate x / x, ""]
          then:
            - name: others accept y later, the composite is updated and not prepared
              steps:
                - [v1, "nominate x,y / x,y", ""]
                - [v2, "nominate x,y / x,y", "nominate x,y / x,y"]
                - [combine, k]
                - [v3, "nominate x,y / x,y", ""]
                - [composite, k]
                - [v4, "nominate x,y / x,y", ""]
        - name: v0 switches to a different leader
          steps:
            - [v1, nominate k, ""]
            - [v2, nominate y, ""]
            - [priority, v1]
            - [expire, nomination, "nominate x,k"]
        - name: select the accepted value of a leader, received before the timeout
          steps:
            - [priority, v1]
            - [v1, "nominate y,z / y", ""]
            - [expire, nomination, "nominate x,y"]
            - [v1, "nominate y,z,zz / y", ""]
        - name: select the accepted value of a leader, received after the timeout
          steps:
            - [priority, v1]
            - [expire, nomination, ""]
            - [v1, "nominate y,z / y", "nominate x,y"]
            - [v1, "nominate y,z,zz / y", ""]
        - name: others only vote for y
          steps:
            - [v1, nominate y, ""]
            - [v2, nominate y, ""]
            - [v3, nominate y, ""]
            - [v4, nominate y, "nominate x,y / y"]
        - name: others accepted y
          steps:
            - [v1, nominate y / y, ""]
            - [v2, nominate y / y, "nominate x,y / y"]
            - [v3, nominate y / y, prepare y1]
            - [v4, nominate y / y, ""]
    - name: restored nomination, balloting not started
      steps:
        - [priority, v0]
        - [recall, nominate x / x, nominate x / x]
        - [nominate, y, ""]
        - [leaders, v0]
        - [v1, nominate x, ""]
        - [v2, nominate x, ""]
        - [v3, nominate x, ""]
        - [v1, nominate x / x, ""]
        - [v2, nominate x / x, ""]
        - [v3, nominate x / x, prepare x1]
    - name: restored nomination, balloting started on k
      steps:
        - [priority, v0]
        - [recall, nominate x / x, nominate x / x]
        - [recall, prepare k1, prepare k1]
        - [nominate, y, ""]
        - [v1, nominate x / x, ""]
        - [v2, nominate x / x, ""]
        - [v3, nominate x / x, ""]
        - [composite, x]
    - name: v1 is top, it gave a candidate, no new value on timeout
      steps:
        - [priority, v1]
        - [nominate, x, ""]
        - [leaders, v1]
        - [v1, nominate x, nominate x]
        - [v2, nominate x, ""]
        - [v3, nominate x, nominate x / x]
        - [v1, nominate x / x, ""]
        - [v2, nominate x / x, ""]
        - [running, nomination]
        - [v3, nominate x / x, prepare x1]
        - [stopped, nomination]
        - [priority, v0]
        - [expire, nomination, ""]
    - name: v1 is top, nomination waits for it
      steps:
        - [priority, v1]
        - [nominate, x, ""]
        - [leaders, v1]
        - [v2, "nominate x,k", ""]
        - [v1, "nominate x,y", nominate y]
        - [v4, "nominate x,k", ""]
        - [priority, v3]
        - [expire, nomination, "nominate x,y / x"]
    - name: v1 is dead
      steps:
        - [priority, v1]
        - [nominate, x, ""]
        - [v2, "nominate x,k", ""]
        - [leaders, v1]
      then:
        - name: v0 is the new top node
          steps:
            - [priority, v0]
            - [expire, nomination, nominate x]
            - [leaders, "v0,v1"]
        - name: v2 is the new top node, its highest value is taken
          steps:
            - [priority, v2]
            - [expire, nomination, nominate k]
            - [leaders, "v1,v2"]
        - name: v3 is the new top node, nothing is known of it
          steps:
            - [priority, v3]
            - [expire, nomination, ""]
            - [leaders, "v1,v3"]

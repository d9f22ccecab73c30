# The preferred replica lacks acknowledged writes, so the other one is promoted.
cluster A B C postgresql
        install A B C
        on A B C
14s     expect serves A
        priority C 9
        replication to C 800ms
+500ms  off A
        expect serves B within 4s

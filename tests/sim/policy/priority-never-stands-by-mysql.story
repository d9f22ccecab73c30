# A node that is never promoted acknowledges only while no other replica can, so it blocks no failover, even if it is ahead.
cluster A B C mysql
        install A B C
        on A B C
14s     expect serves A
        priority A 0 refused
        priority B 0
        expect sync A C within 3s
        switchover to B refused
+1s     off C
        expect sync A B within 5s
+1s     on C
        expect sync A C within 9s
+3s     replication to C 300ms
+1s     off A
        expect serves C within 4s

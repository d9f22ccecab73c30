# A node that is never promoted acknowledges only while no other replica can, so it blocks no failover, even if it is ahead.
cluster A B C postgresql
        install A B C
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
14s     expect serves A
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - C is to be rebuilt
        | 2.43 B is rebuilt from A
        | 2.43 C is rebuilt from A
        | 2.43 B dbworker ends
        | 2.43 C dbworker ends
        | 2.46 B server dies
        | 2.46 C server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.96 C dbworker starts
        | 2.96 C its rebuild ends
        | 2.96 C server starts in place
        | 2.97 - B is no longer rebuilt
        | 2.97 - C is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 C receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
        | 3.19 - sync {A B C}, acks 1
        | 11.00 - feature level 6 is in force
        priority A 0 refused
        priority B 0
        expect sync A C within 3s
        | 14.22 - sync {A C}, acks 1
        switchover to B refused
+1s     off C
        | 15.22 C is off
        | 15.22 - nobody serves
        expect sync A B within 5s
        | 16.26 - sync {A C B}, acks 1
        | 16.26 - A serves
        | 16.47 - sync {A B}, acks 1
+1s     on C
        | 17.47 C is on
        expect sync A C within 9s
        | 17.90 C server starts in place
        | 19.27 C receives from A and acknowledges
        | 19.42 - sync {A B C}, acks 1
        | 19.43 - sync {A C}, acks 1
+3s     replication to C 300ms
+1s     off A
        | 23.43 A is off
        | 23.43 - nobody serves
        expect serves C within 4s
        | 24.45 C receives no more
        | 24.46 B receives no more
        | 24.46 C leads term 2
        | 24.46 - primary C, epoch 2 (failover)
        | 24.46 - sync {C}, acks 0
        | 24.47 C begins timeline 3
        | 24.47 C has the record of epoch 2 written
        | 24.47 - the record of epoch 2 is committed
        | 24.47 C opens
        | 24.47 C has the address
        | 24.47 - C serves

# A node that is never promoted acknowledges only while no other replica can, so it blocks no failover, even if it is ahead.
cluster A B C mariadb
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
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 C receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 C receives no more
        | 1.44 A its commits wait for 1 acknowledgement
        | 1.44 C receives from A
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
        | 11.00 - feature level 6 is in force
        priority A 0 refused
        priority B 0
        expect sync A C within 3s
        | 14.00 - sync {A B C}, acks 1
        | 14.01 C receives no more
        | 14.01 C receives from A and acknowledges
        | 14.01 B receives no more
        | 14.01 - sync {A C}, acks 1
        switchover to B refused
+1s     off C
        | 14.01 B receives from A
        | 15.01 C is off
        | 15.01 - nobody serves
        expect sync A B within 5s
        | 16.11 - sync {A C B}, acks 1
        | 16.11 B receives no more
        | 16.11 B receives from A and acknowledges
        | 16.11 - A serves
        | 16.12 - sync {A B}, acks 1
+1s     on C
        | 17.12 C is on
        expect sync A C within 9s
        | 17.60 C server starts in place
        | 17.62 C receives from A
        | 17.63 - sync {A B C}, acks 1
        | 17.63 C receives no more
        | 17.82 C receives from A and acknowledges
        | 17.82 B receives no more
        | 17.83 B receives from A
        | 17.83 - sync {A C}, acks 1
+3s     replication to C 300ms
+1s     off A
        | 21.83 A is off
        | 21.83 - nobody serves
        expect serves C within 4s
        | 22.85 C receives no more
        | 22.86 B receives no more
        | 22.86 C leads term 2
        | 22.86 - primary C, epoch 2 (failover)
        | 22.86 - sync {C}, acks 0
        | 22.86 C has the record of epoch 2 written
        | 22.86 - the record of epoch 2 is committed
        | 22.87 C opens
        | 22.87 C has the address
        | 22.87 - C serves

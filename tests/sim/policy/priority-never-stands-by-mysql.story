# A node that is never promoted acknowledges only while no other replica can, so it blocks no failover, even if it is ahead.
cluster A B C mysql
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
        | 1.45 - sync {A B C}, acks 1
        | 1.45 C receives no more
        | 1.45 C receives from A and acknowledges
        | 11.00 - feature level 6 is in force
        priority A 0 refused
        priority B 0
        expect sync A C within 3s
        | 14.00 B receives no more
        | 14.01 B receives from A
        | 14.18 - sync {A C}, acks 1
        switchover to B refused
+1s     off C
        | 15.18 C is off
        | 15.18 - nobody serves
        expect sync A B within 5s
        | 16.20 - sync {A C B}, acks 1
        | 16.20 B receives no more
        | 16.21 B receives from A and acknowledges
        | 16.21 - A serves
        | 16.21 - sync {A B}, acks 1
+1s     on C
        | 17.21 C is on
        expect sync A C within 9s
        | 17.70 C server starts in place
        | 17.73 C receives from A
        | 17.73 - sync {A B C}, acks 1
        | 17.74 C receives no more
        | 17.91 C receives from A and acknowledges
        | 17.91 B receives no more
        | 17.92 B receives from A
        | 17.92 - sync {A C}, acks 1
+3s     replication to C 300ms
+1s     off A
        | 21.92 A is off
        | 21.92 - nobody serves
        expect serves C within 4s
        | 22.95 C receives no more
        | 22.96 B receives no more
        | 22.96 C leads term 2
        | 22.96 - primary C, epoch 2 (failover)
        | 22.96 - sync {C}, acks 0
        | 22.96 C has the record of epoch 2 written
        | 22.96 - the record of epoch 2 is committed
        | 22.97 C opens
        | 22.97 C has the address
        | 22.97 - C serves

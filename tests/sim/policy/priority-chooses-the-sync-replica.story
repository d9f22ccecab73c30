# MariaDB: the preferred replica takes the place in the sync set and takes over. A preferred node that returns causes no failback.
cluster A B C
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
        expect sync A B
        mark
        priority A 9
        priority C 2
        expect sync A C within 3s
        | 14.00 - sync {A B C}, acks 1
        | 14.01 C receives no more
        | 14.01 C receives from A and acknowledges
        | 14.01 B receives no more
        | 14.01 B receives from A
        | 14.01 - sync {A C}, acks 1
        expect gap 100ms
        quiet
+1s     off A
        | 15.01 A is off
        | 15.01 - nobody serves
        expect primary C within 3s
        | 16.05 C receives no more
        | 16.06 B receives no more
        | 16.06 C leads term 2
        | 16.06 - primary C, epoch 2 (failover)
        | 16.06 - sync {C}, acks 0
        busy
+3s     on A
        | 16.06 C has the record of epoch 2 written
        | 16.06 B receives from C and acknowledges
        | 16.06 - the record of epoch 2 is committed
        | 16.07 C opens
        | 16.07 C its commits wait for 1 acknowledgement
        | 16.07 C has the address
        | 16.07 - C serves
        | 16.08 - sync {C B}, acks 1
        | 19.06 A is on
        expect sync A C within 9s
        | 19.56 A server starts to follow
        | 19.57 A receives from C
        | 19.78 - sync {C B A}, acks 1
        | 19.79 A receives no more
        | 19.83 A receives from C and acknowledges
        | 19.83 B receives no more
        | 19.84 B receives from C
        | 19.84 - sync {C A}, acks 1
        expect serves C for 20s

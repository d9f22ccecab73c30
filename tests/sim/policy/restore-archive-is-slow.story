# A primary that is restored itself is down for its restart anyway, so it waits longer for the archive, but not for ever.
cluster A B X
        install A B
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
14s     expect serves A
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 A its commits wait for 1 acknowledgement
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
        | 11.00 - feature level 6 is in force
        restore A
        expect closed A within 3s
        | 14.20 A closes
        | 14.20 - nobody serves
        archive A fails
        expect outcome were not archived in time within 16s
        | 29.20 - request: failed: the last writes on A were not archived in time
        expect serves A within 1s
        | 29.20 A has the address no more
        | 29.20 A opens
        | 29.21 A has the address
        | 29.21 - A serves
        archive A works
+5s     mark
        restore A
        expect closed A within 3s
        | 34.40 A closes
        | 34.40 - nobody serves
        archive A fails
+10s    archive A works
        expect serves A within 10s
        | 44.60 A has the address no more
        | 44.60 A leads no more
        | 44.60 B receives no more
        | 44.60 A leads term 2
        | 44.61 A dbworker ends
        | 44.63 A server dies
        | 44.93 A server starts in place
        | 44.93 A dbworker starts
        | 44.94 - request: done
        | 44.94 - primary A, epoch 2 (restore)
        | 44.94 - sync {A}, acks 0
        | 44.94 A has the record of epoch 2 written
        | 44.94 - the record of epoch 2 is committed
        | 44.94 A opens
        | 44.95 A has the address
        | 44.95 - A serves
        expect changes 1

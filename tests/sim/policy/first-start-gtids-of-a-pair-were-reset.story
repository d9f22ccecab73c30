# The positions of a pair that replicates say nothing about each other: nobody is chosen, the reason says why, and its command works.
cluster A B X mariadb
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        had-data A 20
        runs-already A writable
        | 0.00 A server starts in place
        | 0.00 A opens
        runs-already B from A
        | 0.00 B server starts in place
+500ms  reset A
        | 0.00 B receives from A
+5s     expect waits A cannot be compared (GTIDs were reset by hand)
        | 1.00 A leads term 1
        init A refused
        init A discard-others
        expect sync A B within 15s
        | 5.50 - primary A, epoch 1 (first start)
        | 5.50 - sync {A}, acks 0
        | 5.50 B receives no more
        | 5.50 A has the record of epoch 1 written
        | 5.51 - the record of epoch 1 is committed
        | 5.51 A has the address
        | 5.51 - A serves
        | 6.51 - B is to be rebuilt
        | 6.51 B is rebuilt from A
        | 6.51 B dbworker ends
        | 6.54 B server dies
        | 7.04 B dbworker starts
        | 7.04 B its rebuild ends
        | 7.04 B server starts in place
        | 7.05 - B is no longer rebuilt
        | 7.26 B receives from A and acknowledges
        | 7.26 - request: done
        | 7.26 A its commits wait for 1 acknowledgement
        | 7.27 - sync {A B}, acks 1
        expect serves A

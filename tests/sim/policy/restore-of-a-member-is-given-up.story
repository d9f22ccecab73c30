# Without a primary, B is restored while it is in the sync set, and is cut off until that has been given up.
# It is still a member then, but no longer has what it acknowledged.
cluster A B X mysql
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
        start A fails
        start B fails
        kill server B
        | 14.00 B server dies
        | 14.00 - nobody serves
        kill server A
        | 14.00 A server dies, open
+3s     restore B
        | 14.00 A has the address no more
        | 14.00 A leads no more
        | 14.00 B leads term 2
+100ms  cut B | A X
        | 17.02 B dbworker ends
        expect outcome B is unreachable within 40s
        | 17.34 B server starts in place
        | 17.34 B dbworker starts
        | 18.00 B leads no more
        | 19.01 A leads term 3
        | 49.02 - request: failed: B is unreachable
        heal
        expect serves none for 10s
        expect waits B restore that was given up
        start A works
        expect serves A within 10s
        | 59.30 A server starts in place
        | 59.32 - primary A, epoch 3 (restart)
        | 59.32 - sync {A}, acks 0
        | 59.33 A has the record of epoch 3 written
        | 59.33 - the record of epoch 3 is committed
        | 59.33 A opens
        | 59.34 A has the address
        | 59.34 - A serves
        expect aside B within 5s
        | 60.33 - B is to be rebuilt: a restore left it with data that is not the cluster's

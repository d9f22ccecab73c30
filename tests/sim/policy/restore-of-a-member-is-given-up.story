# Without a primary, B is restored while it is in the sync set, and is cut off until that has been given up.
# It is still a member then, but no longer has what it acknowledged.
cluster A B X postgresql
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
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 2.43 B is rebuilt from A
        | 2.43 B dbworker ends
        | 2.46 B server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.97 - B is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
        | 11.00 - feature level 5 is in force
        start A fails
        start B fails
        kill server B
        | 14.00 B server dies
        | 14.00 - nobody serves
        kill server A
        | 14.00 A server dies, open
+3s     restore B
        | 14.00 A has the address no more
+100ms  cut B | A X
        | 17.02 B dbworker ends
        expect outcome B is unreachable within 40s
        | 17.34 B server starts in place
        | 17.34 B begins timeline 3000
        | 17.34 B dbworker starts
        | 48.10 - request: failed: B is unreachable
        heal
        expect waits B restore that was given up within 2s
        expect serves none for 10s
        start A works
        expect serves A within 10s
        | 58.40 A server starts in place
        | 58.42 A leads no more
        | 58.42 A leads term 2
        | 58.43 - primary A, epoch 2 (restart)
        | 58.43 - sync {A}, acks 0
        | 58.43 A begins timeline 3
        | 58.43 A has the record of epoch 2 written
        | 58.44 - the record of epoch 2 is committed
        | 58.44 A opens
        | 58.44 A has the address
        | 58.44 - A serves
        expect aside B within 5s
        | 59.44 - B is to be rebuilt: a restore left it with data that is not the cluster's

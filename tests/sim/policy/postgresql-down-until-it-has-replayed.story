# B has acknowledged much that it has not replayed when both servers die. After its start it does not know how much WAL it has, so it
# counts as down, and is promoted with all of it.
cluster A B X postgresql
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 12s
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
+1s     applier B held 4s
+1s     start A fails
        kill server B
        | 5.19 B server dies
        | 5.19 - nobody serves
        kill server A
        | 5.19 A server dies, open
        expect up B within 2s
        | 5.19 A has the address no more
        | 5.19 A leads no more
        | 5.19 B leads term 2
        | 5.59 B server starts in place
        expect serves none for 2s
        expect serves B within 3s
        | 8.28 - primary B, epoch 2 (failover)
        | 8.28 - sync {B}, acks 0
        | 8.28 B begins timeline 3
        | 8.28 B has the record of epoch 2 written
        | 8.29 - the record of epoch 2 is committed
        | 8.29 B opens
        | 8.29 B has the address
        | 8.29 - B serves
        expect change failover

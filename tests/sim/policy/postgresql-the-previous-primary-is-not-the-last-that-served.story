# B has served alone on its timeline before it restarts and cannot be opened again. A lacks those writes, and stays out.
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
+1s     cut A | B
        | 4.19 - nobody serves
+100ms  off A
        | 4.29 A is off
        heal
        expect serves B within 3s
        | 5.20 B receives no more
        | 5.21 B leads term 2
        | 5.21 - primary B, epoch 2 (failover)
        | 5.21 - sync {B}, acks 0
        | 5.22 B begins timeline 3
        | 5.22 B has the record of epoch 2 written
        | 5.22 - the record of epoch 2 is committed
        | 5.22 B opens
        | 5.23 B has the address
        | 5.23 - B serves
+1s     fails B record
        kill server B
        | 6.23 B server dies, open
        | 6.23 - nobody serves
        on A
        | 6.23 A is on
        expect serves none within 1s
        expect serves none for 10s
        | 6.23 B has the address no more
        | 6.71 B server starts in place
        | 6.71 A server starts in place
        | 6.73 B leads no more
        | 6.73 B leads term 3
        | 6.73 - primary B, epoch 3 (restart)
        | 6.73 - sync {B}, acks 0
        | 6.74 B begins timeline 4
        expect primary B
        works B
        expect serves B within 3s
        | 16.27 B has the record of epoch 3 written
        | 16.27 - the record of epoch 3 is committed
        | 16.27 B opens
        | 16.28 B has the address
        | 16.28 - B serves

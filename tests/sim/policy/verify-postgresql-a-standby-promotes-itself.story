# The primary is lost, and B ends its recovery at a recovery target, before the end of what it had acknowledged. Its timeline is none of
# the cluster's, so it is not promoted.
cluster A B X postgresql rejoin-auto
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
+1s     off A
        | 4.19 A is off
        | 4.19 - nobody serves
+100ms  promotes-itself B 5
        | 4.29 B receives no more
        expect waits B which no agent began within 6s
        | 4.30 B begins timeline 3
        expect serves none for 3s
        | 4.47 B server dies
        | 4.87 B server starts in place
        | 5.36 B leads term 2
        on A
        | 7.47 A is on
        expect serves A within 8s
        | 7.96 A server starts in place
        | 7.98 B leads no more
        | 8.96 A leads term 3
        | 8.96 - primary A, epoch 3 (restart)
        | 8.96 - sync {A}, acks 0
        | 8.97 A begins timeline 4
        | 8.97 A has the record of epoch 3 written
        | 8.97 - the record of epoch 3 is committed
        | 8.97 A opens
        | 8.98 A has the address
        | 8.98 - A serves
        expect sync A B within 15s
        | 9.98 - B is to be rebuilt
        | 9.98 B is rebuilt from A
        | 9.98 B dbworker ends
        | 10.01 B server dies
        | 10.51 B dbworker starts
        | 10.51 B its rebuild ends
        | 10.51 B server starts in place
        | 10.52 - B is no longer rebuilt
        | 10.71 B receives from A and acknowledges
        | 10.71 A its commits wait for 1 acknowledgement
        | 10.72 - nobody serves
        | 10.72 - A serves
        | 10.72 - sync {A B}, acks 1

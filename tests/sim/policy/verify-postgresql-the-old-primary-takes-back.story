# B's promotion ends its recovery too early. A comes back with everything that the promotion counted on, and serves again.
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
+1s     promotion-loses B 5
        off A
        | 4.19 A is off
        | 4.19 - nobody serves
        expect primary B within 3s
        | 5.10 B receives no more
        | 5.11 B leads term 2
        | 5.11 - primary B, epoch 2 (failover)
        | 5.11 - sync {B}, acks 0
        expect serves none for 4s
        | 5.12 B begins timeline 3
        | 6.11 B leads no more
        | 6.12 B leads term 3
        on A
        | 9.11 A is on
        expect serves A within 8s
        | 9.52 A server starts in place
        | 9.54 B leads no more
        | 10.52 A leads term 4
        | 10.52 - primary A, epoch 4 (failover)
        | 10.52 - sync {A}, acks 0
        | 10.53 A begins timeline 5
        | 10.53 A has the record of epoch 4 written
        | 10.53 - the record of epoch 4 is committed
        | 10.53 A opens
        | 10.54 A has the address
        | 10.54 - A serves
        expect sync A B within 15s
        | 11.54 - B is to be rebuilt
        | 11.54 B is rebuilt from A
        | 11.54 B dbworker ends
        | 11.57 B server dies
        | 12.07 B dbworker starts
        | 12.07 B its rebuild ends
        | 12.07 B server starts in place
        | 12.08 - B is no longer rebuilt
        | 12.27 B receives from A and acknowledges
        | 12.27 A its commits wait for 1 acknowledgement
        | 12.27 - nobody serves
        | 12.27 - A serves
        | 12.28 - sync {A B}, acks 1

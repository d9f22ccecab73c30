# Scenario 34: B has begun a timeline when its epoch record is refused. Nothing on that timeline was acknowledged, so A, which has a
# tail and cannot follow, takes over again without it, and B is rebuilt.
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
+1s     fails B record
        cut A | B
        | 4.19 - nobody serves
+100ms  off A
        | 4.29 A is off
        heal
        expect primary B within 3s
        | 5.20 B receives no more
        | 5.21 B leads term 2
        | 5.21 - primary B, epoch 2 (failover)
        | 5.21 - sync {B}, acks 0
        on A
        | 5.21 A is on
        expect serves A within 6s
        | 5.22 B begins timeline 3
        | 5.71 A server starts in place
        | 6.23 B leads no more
        | 6.23 A leads term 3
        | 6.24 - primary A, epoch 3 (failover)
        | 6.24 - sync {A}, acks 0
        | 6.24 A begins timeline 4
        | 6.24 A has the record of epoch 3 written
        | 6.25 - the record of epoch 3 is committed
        | 6.25 A opens
        | 6.25 A has the address
        | 6.25 - A serves
        expect aside B within 3s
        | 7.25 - B is to be rebuilt
        expect sync A B within 12s
        | 7.25 B is rebuilt from A
        | 7.25 B dbworker ends
        | 7.28 B server dies
        | 7.78 B dbworker starts
        | 7.78 B its rebuild ends
        | 7.78 B server starts in place
        | 7.79 - B is no longer rebuilt
        | 7.99 B receives from A and acknowledges
        | 7.99 A its commits wait for 1 acknowledgement
        | 7.99 - nobody serves
        | 7.99 - A serves
        | 8.00 - sync {A B}, acks 1

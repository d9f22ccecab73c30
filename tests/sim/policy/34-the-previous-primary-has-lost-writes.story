# A served last, but a backup was restored there since, and somebody has written on it. Its GTIDs contain B's, and it lacks an
# acknowledged write all the same, so the service waits for B.
cluster A B X mysql
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 9s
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
        switchover to B
        expect serves B within 2s
        | 1.44 - switchover to B is asked for
        | 1.44 A closes
        | 1.44 - nobody serves
        | 1.45 A has the address no more
        | 1.45 A leads no more
        | 1.45 B receives no more
        | 1.45 B leads term 2
        | 1.45 - primary B, epoch 2 (switchover)
        | 1.45 A its commits wait for 0 acknowledgements
        | 1.45 B has the record of epoch 2 written
        | 1.45 B its commits wait for 1 acknowledgement
        | 1.45 A receives from B and acknowledges
        | 1.46 - request: done
        | 1.46 - the record of epoch 2 is committed
        | 1.46 B opens
        | 1.46 B has the address
        | 1.46 - B serves
+1s     quiet
        switchover to A
        expect open A within 2s
        | 2.46 - switchover to A is asked for
        | 2.47 B closes
        | 2.47 - nobody serves
        | 2.47 B has the address no more
        | 2.47 B leads no more
        | 2.47 A receives no more
        | 2.47 A leads term 3
        | 2.47 - primary A, epoch 3 (switchover)
        | 2.47 B its commits wait for 0 acknowledgements
        | 2.48 A has the record of epoch 3 written
        | 2.48 A its commits wait for 1 acknowledgement
        | 2.48 B receives from A and acknowledges
        | 2.48 - request: done
        | 2.48 - the record of epoch 3 is committed
        | 2.48 A opens
        fails B promote
        fails A follow
+100ms  off A
        | 2.49 A has the address
        | 2.49 - A serves
        | 2.58 A is off
        | 2.58 - nobody serves
        goes-back A 1
        busy
        expect primary B within 3s
        | 3.57 B receives no more
        | 3.57 B leads term 4
        | 3.58 - primary B, epoch 4 (failover)
        | 3.58 - sync {B}, acks 0
        on A
        | 3.58 A is on
        expect up A within 5s
        | 4.08 A server starts to follow
+100ms  errant A 60
        works A
        expect waits A same GTIDs, different transactions within 3s
        expect serves none for 10s
        expect primary B
        works B
        expect serves B within 3s
        | 16.19 B has the record of epoch 4 written
        | 16.19 - the record of epoch 4 is committed
        | 16.19 B opens
        | 16.20 B has the address
        | 16.20 - B serves
